/** What a store remembers of its backups from one run to the next. */
import { expect, test, vi } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import { DAY, MINUTE, Site, TO } from '../../../../support/scheduled.ts';

test('the lag of a store that never got a backup counts from its first run', async () => {
  const site = new Site();
  site.machine.disk.failWhen = ({ path }) => (path.startsWith(TO) ? 'io' : null);
  await site.open();
  await site.db.close();
  site.machine.clock.advance(DAY);
  await site.open();
  expect(site.status).toMatchObject({ lagMs: DAY, warnings: [expect.stringContaining('behind')] });
});

test('the restorable time lies before a commit that followed a step back of the clock', async () => {
  const site = await Site.start();
  const { clock } = site.machine;
  await site.fs.rename(TO, '/away');
  const writtenMs = clock.nowMs() - 20 * MINUTE;
  const nowMs = clock.nowMs.bind(clock);
  clock.nowMs = () => nowMs() - 20 * MINUTE;
  await site.put('missing');
  await site.db.close();
  clock.advance(15 * MINUTE);
  await site.open();
  expect(site.status.restorableUntilMs).toBeLessThan(writtenMs);
  expect(site.status.lagMs).toBeGreaterThanOrEqual(15 * MINUTE);
});

test('an opener without the option is warned, until a standalone backup', async () => {
  const site = await Site.start();
  await site.db.close();
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  for (let i = 0; i < 2; i++) {
    await using db = await openEmbedded('/data', { env: site.machine.env, logger });
    await db.backups.create(TO, { standalone: true });
  }
  expect(logger.warn.mock.calls).toEqual([[{}, expect.stringContaining('without the option')]]);
});

test('a run does not extend a chain that has lost a file', async () => {
  const site = await Site.start();
  await site.put('a');
  await site.db.close();
  await site.fs.remove((await site.files()).find((path) => path.endsWith('.wal'))!);
  await site.open();
  await site.put('b');
  await site.db.close();
  expect(site.status.warnings).toEqual([expect.stringContaining('is damaged')]);
  expect(await site.restored()).toEqual({ a: 'a', b: 'b' });
});

test('a disk that goes away while the schedule reads it does not end the chain', async () => {
  for (let at = 1; ; at++) {
    const site = await Site.start();
    await site.db.close();
    const { restorableTso } = site.status;
    let calls = 0;
    for (const method of ['open', 'stat', 'list', 'readFile']) {
      site.fsOverrides[method] = async (path, ...rest) => {
        if (path.startsWith(TO) && ++calls === at) await site.fs.rename(TO, '/away');
        return site.fs[method](path, ...rest);
      };
    }
    await site.open();
    await site.pass(0);
    if (calls < at) return expect(at).toBeGreaterThan(5);
    expect(site.status.restorableTso, `call ${at}`).toBe(restorableTso);
    expect(await site.fs.stat(TO), `call ${at}`).toBeNull();
    await site.fs.rename('/away', TO);
    await site.put('a');
    await site.db.close();
    expect([site.status.warnings, await site.kinds()], `call ${at}`).toEqual([[], 'fii']);
    expect(await site.restored()).toEqual({ a: 'a' });
  }
});

test('a disk that goes away right after a merge loses no point in time', async () => {
  const site = await Site.start();
  await site.db.close();
  let hasGone = false;
  site.fsOverrides.readFile = async (path) => {
    const bytes = await site.fs.readFile(path);
    if (hasGone || !path.endsWith('.cellar-id')) return bytes;
    hasGone = (await site.fs.list(TO)).some((name) => /^\d.*m\d+$/.test(name));
    if (hasGone) await site.fs.rename(TO, '/away');
    return bytes;
  };
  await site.open();
  while ((await site.fs.stat('/away')) === null) {
    await site.put('a');
    await site.pass();
  }
  const asOf = await site.put('b');
  await site.fs.rename('/away', TO);
  await site.put('c');
  await site.db.close();
  expect(await site.restored({ asOf })).toEqual({ a: 'a', b: 'b' });
});

test('a close waits for a due check, and one that never ends is reported', async () => {
  const site = await Site.start();
  const path = (await site.files()).find((one) => one.endsWith('.wal'));
  await site.db.close();
  site.machine.clock.advance(DAY);
  await site.open({ closeTimeout: 0 });
  await new Promise((reached) => {
    site.beforeOpen = (one) => (one === path ? new Promise(reached) : undefined);
    void site.pass(0);
  });
  await site.db.close();
  site.beforeOpen = () => undefined;
  site.machine.clock.advance(DAY);
  await site.open();
  expect(site.status.warnings).toContainEqual(expect.stringContaining('is overdue'));
  await site.db.close();
  expect(site.status).toMatchObject({ warnings: [], checkedMs: site.machine.clock.nowMs() });
});

test('a kept setting is backed up although it is no commit', async () => {
  const site = await Site.start();
  await site.db.setKnob('binlog_ttl_seconds', 1234, { keep: true });
  for (let i = 0; i < 2; i++) await site.pass();
  expect(await site.kinds()).toBe('fii');
});

test('the lag of a new target counts from its own first run', async () => {
  const site = await Site.start();
  await site.pass(DAY);
  await site.db.close();
  await site.open({ to: '/elsewhere' });
  expect(site.status).toMatchObject({ lagMs: 1, warnings: [] });
});
