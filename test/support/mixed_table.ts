/** A table whose files are of every kind that a snapshot can name. */
import { expect } from 'vitest';
import type { StoreConnection, StoreOptions } from '../../src/embedded/index.ts';

/** Transactions are staged as files, and the halves of a split stay. */
export const MIXED_OPTIONS: StoreOptions = {
  autoCompact: false,
  logSegmentBytes: 65_536,
  transactions: { txn_spill_bytes: 200 },
};

const rowOf = (i: number): string => `r${String(i).padStart(2, '0')}`;
const ROWS = Array.from({ length: 40 }, (_, i) => rowOf(i));

/** Creates `shop:orders` and its snapshot `monday`. `scratch` is a folder for a bulk load. */
export async function snapshotMixedTable(
  store: StoreConnection,
  scratch: string,
  more: readonly { name: string }[] = [],
): Promise<void> {
  const { admin, transactions } = store;
  const name = 'shop:orders';
  const families = [
    { name: 'f', VERSIONS: 3, BLOCKSIZE: 1024 },
    { name: 'g', COMPRESSION: 'GZ', DATA_BLOCK_ENCODING: 'FAST_DIFF', BLOOMFILTER: 'ROWCOL' },
    { name: 'markers' },
    ...more,
  ];
  await admin.createNamespace('shop');
  const SPLIT_POLICY = 'ConstantSizeRegionSplitPolicy';
  await admin.createTable({ name, families, SPLITS: ['x'], SPLIT_POLICY });
  const table = store.table(name);
  // The flush moves the fourth version into a history file.
  for (const ts of [1, 2, 3, 4]) {
    const values = { 'f:q': `v${ts}`, 'g:q': `w${ts}` };
    await table.batch(ROWS.map((put) => ({ put, values, options: { ts } })));
  }
  await admin.flush(name);

  // Loaded cells have the keys of older ones, and win only by the write number of their file.
  await admin.createTable({ name: 'loaded', families: ['f'] });
  for (const row of ['r05', 'r25']) {
    await store.table('loaded').put(row, { 'f:q': 'loaded' }, { ts: 4 });
  }
  await store.backups.export(['loaded'], scratch, { format: 'hfile' });
  await admin.bulkLoad(name, `${scratch}/default/loaded`);

  // Staged cells get their timestamp from the commit.
  const label = 'staged';
  await transactions.begin({ label });
  const puts = ROWS.slice(10, 30).map((put) => ({ put, values: { 'f:staged': put } }));
  await transactions.load({ label }, 0, [...puts, { delete: 'r35' }], { table: name });
  await transactions.prepare({ label });
  await transactions.commit({ label });

  await admin.split(name, 'r20');
  await table.put('r25', { 'f:q': 'after the load' }, { ts: 4 });
  await table.delete('r01');
  await table.delete('r21', { columns: ['f:q'] });
  await table.put('r02', { 'f:expired': 'gone' }, { ts: 5, ttl: 1000 });
  await table.put('r03', { 'f:lasting': 'kept' }, { ttl: 86_400_000 });
  for (const family of more) {
    await table.put('r04', { [`${family.name}:q`]: 'deleted' }, { ts: 7 });
    await admin.flush(name);
    await table.delete('r04', { families: [family.name] });
    await table.put('r04', { [`${family.name}:q`]: 'after the delete' }, { ts: 6 });
  }
  await admin.snapshot('monday', name);

  const records = [...store.engine.manifest.all('file')];
  expect({
    halves: records.some(({ reference }) => reference !== null),
    stamps: new Set(records.flatMap(({ stamp }) => stamp?.writeNumber ?? [])).size,
    history: records.some(({ kind }) => kind === 'history'),
  }).toEqual({ halves: true, stamps: 2, history: true });
}
