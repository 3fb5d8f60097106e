/** A push under a writer, while its command, its store's server and the receiving server are killed. */
import { expect, test, vi } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { HBASE_URL, dropAll } from '../../support/backends.ts';
import { PATIENT, kill, scratchFolder, serve, start } from '../../support/processes.ts';
import { dump, fill, mixedWrite, uniqueName } from '../../support/migration.ts';

test('a push under a writer and kills ends equal', { timeout: 280_000 }, async () => {
  const top = scratchFolder();
  const [source, target] = await Promise.all([
    serve(`${top}/source`),
    HBASE_URL === undefined ? serve(`${top}/target`) : { url: HBASE_URL, restart: async () => {} },
  ]);
  await using local = await connect(source.url, { native: true });
  await using cluster = await connect(target.url, { native: true });
  const name = uniqueName();
  await using _cleanup = { [Symbol.asyncDispose]: () => dropAll(cluster, name) };
  await local.admin.createTable({ name, families: [{ name: 'f', VERSIONS: 2 }], SPLITS: ['r5'] });
  const [here, there] = [local.table(name), cluster.table(name)];
  await fill(here, 11_000);

  const acknowledged: string[] = [];
  const writer = (async () => {
    for (let i = 1; ; i++) {
      try {
        await mixedWrite(here, i);
        await here.put(`w${i}`, { 'f:a': '1' });
        acknowledged.push(`w${i}`);
      } catch (error) {
        if ((error as Error).name !== 'OutcomeUnknownException') return (error as Error).message;
      }
    }
  })();
  const push = (...more: string[]) =>
    start('push', target.url, '--data', `${top}/source`, '--json', ...more);
  const arrival = (row: string) =>
    vi.waitFor(async () => expect(await there.exists(row)).toBe(true), PATIENT);

  // At this bandwidth a push rests for two seconds after each of the copy's three batches.
  const slow = ['--bandwidth', '40k', '--no-cutover'];
  const first = push(...slow);
  await arrival('r100');
  await kill(first.child);
  push(...slow);
  await arrival('r7000');
  await source.restart();
  const third = push('--bandwidth', '200k', '--no-cutover');
  await arrival('r9999');
  await target.restart();
  expect(await third.json()).toMatchObject({ isCutOver: false, recopied: [] });

  await here.put('fed', { 'f:a': 'x'.repeat(100_000) });
  push(...slow);
  await arrival('fed');
  await source.restart();

  const report = await push().json();
  expect(report).toMatchObject({ isCutOver: true, copiedCells: 0, gaps: 0, recopied: [] });
  expect(await writer).toContain('read only');
  await source.restart();
  await expect(here.put('after', { 'f:a': '1' })).rejects.toThrow('read only');
  expect(acknowledged.length).toBeGreaterThan(0);
  expect(await there.getMany(acknowledged)).not.toContain(null);
  expect(await dump(there)).toEqual(await dump(here));
});
