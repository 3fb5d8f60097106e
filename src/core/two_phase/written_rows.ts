/**
 * The rows that sealed transactions write. The row keys of a staged file are read only when a
 * conflict check needs them, and then stay in memory until the transaction is decided.
 */
import { KEY_AT, compareBytes } from '../../base/cell/index.ts';
import { SortedRows } from '../engine/index.ts';
import type { TransactionHost } from '../engine/index.ts';
import { CorruptionException, FileNotFoundException } from '../../io/index.ts';
import type { FileRecord } from '../../storage/manifest/index.ts';
import { withoutEntries } from './staging/loaded_indexes.ts';
import { rowKeysJob } from './staging/row_keys.ts';
import type { Txn } from './txn.ts';

/** Some rows of one table. Of a file that was not read yet, only the range is known. */
type Part = { readonly tableId: number } & (
  | { readonly rows: SortedRows; readonly unread: null }
  | { readonly rows: Pick<SortedRows, 'first' | 'last'>; readonly unread: FileRecord }
);

/** A row that two transactions write, or a file that must be read to know whether there is one. */
type Overlap =
  | { readonly tableId: number; readonly row: Uint8Array }
  | { readonly owner: Txn; readonly unread: FileRecord };

/** Returns null if the transactions write no common row. */
export function findOverlap(engine: TransactionHost, txn: Txn, other: Txn): Overlap | null {
  const others = partsOf(engine, other);
  for (const a of partsOf(engine, txn)) {
    for (const b of others) {
      if (a.tableId !== b.tableId || isBefore(a, b) || isBefore(b, a)) continue;
      if (a.unread !== null) return { owner: txn, unread: a.unread };
      if (b.unread !== null) return { owner: other, unread: b.unread };
      const row = a.rows.firstShared(b.rows);
      if (row !== null) return { tableId: a.tableId, row };
    }
  }
  return null;
}

const isBefore = (a: Part, b: Part): boolean => compareBytes(a.rows.last, b.rows.first) < 0;

function partsOf(engine: TransactionHost, { groups, staged, stagedRows }: Txn): Part[] {
  const parts = groups.map(({ tableId, buf, at }): Part => {
    return { tableId, rows: new SortedRows(buf, at, KEY_AT), unread: null };
  });
  for (const file of withoutEntries(engine, staged?.files)) {
    const { tableId, firstRow, lastRow } = file;
    const known = stagedRows.get(file);
    if (known !== undefined) parts.push(...known.map((rows) => ({ tableId, rows, unread: null })));
    else parts.push({ tableId, rows: { first: firstRow!, last: lastRow! }, unread: file });
  }
  return parts;
}

/**
 * Reads the row keys of staged files into `txn.stagedRows`. A damaged or missing file marks a
 * transaction that is no longer OPEN as corrupt. Throws any other failure to read.
 */
export async function readStagedRows(
  { env, layout, catalog }: TransactionHost,
  txn: Txn,
  files: readonly FileRecord[] = withoutEntries({ catalog }, txn.staged?.files),
): Promise<void> {
  try {
    for (const file of files.filter((one) => !txn.stagedRows.has(one))) {
      const chunks = await env.executor.run(rowKeysJob(layout.resolve(file.path)));
      const rows = chunks.map(({ buf, at }) => new SortedRows(buf, at, 0));
      txn.stagedRows.set(file, rows);
    }
  } catch (error) {
    const isDamage = error instanceof CorruptionException || error instanceof FileNotFoundException;
    if (!isDamage || txn.state === 'OPEN') throw error;
    txn.corrupt ??= `its files are damaged: ${error.message}`;
  }
}
