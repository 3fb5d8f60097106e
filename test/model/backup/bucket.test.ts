/** Automatic backups in a bucket: their number of requests, and requests that fail or go unanswered. */
import { expect, test } from 'vitest';
import { verifyBackups } from '../../../src/tools/backup/index.ts';
import { SeededRandom } from '../../../src/io/index.ts';
import { seeds } from '../../support/rounds.ts';
import { BUCKET, DAY, Site } from '../../support/scheduled.ts';

test('requests stay within the rates of 15,000 a busy day and 2,000 an idle one', async () => {
  const site = await Site.start({ to: BUCKET });
  const countPerDay = async (isBusy: boolean) => {
    site.buckets.requests = 0;
    for (let minute = 0; minute < 80; minute++) {
      if (isBusy) await site.put('r');
      await site.pass();
    }
    return site.buckets.requests * (1440 / 80);
  };
  // Deletions follow their merges by an hour, so the second period has the steady rate.
  for (const isBusy of [true, false]) {
    await countPerDay(isBusy);
    expect(await countPerDay(isBusy)).toBeLessThan(isBusy ? 15_000 : 2000);
  }
});

test.each(seeds(8))('the reported point survives failed requests, seed %i', async (seed) => {
  const random = new SeededRandom(seed);
  const site = await Site.start({ to: BUCKET, keep: '1200s' }, seed);
  const tsos: bigint[] = [];
  const write = async (ms?: number) => {
    tsos.push(await site.put('r', `${tsos.length}`));
    await site.pass(ms);
  };
  await write();
  for (const faultEvery of [5, 40, 10, 20]) {
    site.buckets.before = () =>
      (['fail', 'lose-reply'] as const)[random.int(2 * faultEvery)] ?? null;
    for (let i = 0; i < 15; i++) await write();
    site.buckets.before = null;
    const asOf = site.status.restorableTso!;
    expect(await site.restored({ asOf })).toEqual({
      r: `${tsos.findLastIndex((tso) => tso <= asOf)}`,
    });
    expect((await verifyBackups(site.env, BUCKET, null)).faults).toEqual([]);
  }
  for (let i = 0; i < 6; i++) await write(DAY / 2);
  expect(site.status).toMatchObject({ lagMs: 0, warnings: [] });
  expect((await site.files(BUCKET)).filter((url) => /\/20300101T0|\.lock/.test(url))).toEqual([]);
});
