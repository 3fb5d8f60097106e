/** An import goes on only behind cells that are there. */
import { expect, test } from 'vitest';
import type { ImportOptions } from '../../../../src/tools/export/index.ts';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import { onStore, openOn } from '../../../support/transactions.ts';

const INTO_U = { create: true, batch: 1, skipVerify: true, rename: { '': 'u' } };

/** Gives the folder of the table's files. */
async function exported(store: StoreConnection, dir: string, prefix = 'a'): Promise<string> {
  await store.admin.truncateTable('t');
  const rows = Array.from({ length: 100 }, (_, i) => `${prefix}${i}`);
  await store.table('t').batch(rows.map((put) => ({ put, values: { 'f:q': '' } })));
  const { tables } = await store.backups.export(['t'], dir, { format: 'jsonl' });
  return `${dir}/${tables[0]!.dir}`;
}

/** `meanwhile` runs when a third is written, before the stop. */
async function stoppedImport(
  store: StoreConnection,
  dir: string,
  options: ImportOptions,
  meanwhile: () => unknown = () => undefined,
): Promise<void> {
  let asked = 0;
  const isStopped = (): boolean => {
    if (++asked === 20) meanwhile();
    return asked > 40;
  };
  await expect(store.backups.import(dir, { ...options, isStopped })).rejects.toMatchObject({
    code: 'InterruptedIOException',
  });
}

test('what skipped the log is not counted as written before it is in files', () => {
  const env = simEnv({ seed: 1 });
  const life = async (): Promise<void> => {
    const store = await openOn(env);
    await store.admin.createTable({ name: 't', families: ['f'] });
    await exported(store, '/out');
    const options = { ...INTO_U, durability: 'SKIP_WAL' } as const;
    await stoppedImport(store, '/out', options);
    const after = env.crash({ keepUnsynced: 0 });
    await after.drive(
      (async () => {
        await using again = await openOn(after);
        await again.backups.import('/out', options);
        expect(await again.table('u').count()).toBe(100);
      })(),
    );
  };
  return env.drive(life());
});

test('what was written before a truncation is written again', () =>
  onStore(1, async (store) => {
    await exported(store, '/out');
    let truncated = Promise.resolve();
    await stoppedImport(store, '/out', INTO_U, () => (truncated = store.admin.truncateTable('u')));
    await truncated;
    await store.backups.import('/out', INTO_U);
    expect(await store.table('u').count()).toBe(100);
  }));

test('a folder of other files with the same names and sizes is imported from its beginning', () =>
  onStore(1, async (store, env) => {
    await store.admin.createTable({ name: 'u', families: ['f'] });
    await stoppedImport(store, await exported(store, '/monday', 'a'), INTO_U);
    await env.timers.sleep(1000);
    await store.backups.import(await exported(store, '/tuesday', 'b'), INTO_U);
    expect(await store.table('u').count({ prefix: 'b' })).toBe(100);
  }));
