/** Compares the visible cells of a table and its copy: every version, with timestamp and value. */
import type { Work } from '../common/index.ts';
import { TAG_TTL, compareCells, equalBytes, u16, u64, mapKeyOf } from '../../base/cell/index.ts';
import type { RawCell } from '../../client/index.ts';
import { SnapshotTooOld, TTL_FOREVER, familySettings } from '../../base/model/index.ts';
import type { Cell, Result, Scanner, Table, TableSchema } from '../../base/model/index.ts';
import { isSameColumn, sizeOf } from './copy.ts';

/** HBase's default for hbase.master.maxclockskew. */
const CLOCK_SKEW_MS = 30_000;
export const ROWS_PER_GET = 200;
const STEP_BYTES: number = 256 * 1024;

type Results = AsyncIterable<Result | null> | Iterable<Result | null>;

/**
 * Returns the first cell that one side lacks or has with another value, or null if they are equal.
 * The sides are read at different times, so a cell whose TTL is ending may be absent from either.
 */
export async function firstDifference(
  schema: TableSchema,
  sides: readonly [Results, Results],
  work: Work,
): Promise<Cell | null> {
  const left = cellsOf(sides[0]);
  const right = cellsOf(sides[1]);
  const next = async (side: typeof left): Promise<Cell | null> => (await side.next()).value ?? null;
  let expired: Cell | null = null;
  let bytes = 0;
  try {
    let a = await next(left);
    let b = await next(right);
    while (a !== null || b !== null) {
      const order = a === null ? 1 : b === null ? -1 : compareCells(a, b);
      const cell = order <= 0 ? a! : b!;
      if (order === 0) {
        if (!equalBytes(cell.value, b!.value)) return cell;
      } else if (expiryMs(schema, cell) <= work.env.clock.nowMs() + CLOCK_SKEW_MS) expired = cell;
      // An expired cell may uncover an older version.
      else if (expired === null || !isSameColumn(expired, cell)) return cell;
      if (order <= 0) a = await next(left);
      if (order >= 0) b = await next(right);
      bytes += sizeOf(cell);
      if (bytes < STEP_BYTES) continue;
      await work.step(bytes);
      bytes = 0;
    }
    await work.step(bytes);
    return null;
  } finally {
    await Promise.all([left.return(), right.return()]);
  }
}

/**
 * Returns whether each cell of the scan is among those that `read` returns for its row, with the
 * same timestamp and value. Emptying the scanned table then loses nothing. Closes the scan.
 */
export async function isRedundant(
  scanner: Scanner,
  read: (rows: Uint8Array[]) => Promise<(Result | null)[]>,
  work: Work,
): Promise<boolean> {
  await using scan = scanner;
  for (let results; (results = await scan.nextBatch(ROWS_PER_GET)).length > 0;) {
    const cells = cellsIn(results);
    if (!cells.every(among(cellsIn(await read(rowsOf(cells)))))) return false;
    await work.step(cells.reduce((bytes, cell) => bytes + sizeOf(cell), 0));
  }
  return true;
}

/** Returns a function that tells whether `cells` has one with a cell's key and value. */
export function among(cells: readonly RawCell[]): (cell: RawCell) => boolean {
  const keyOf = ({ row, family, qualifier, ts }: RawCell): string =>
    `${ts} ${row.length} ${mapKeyOf(row)}${family}:${mapKeyOf(qualifier)}`;
  const values = new Map<string, Uint8Array[]>();
  for (const cell of cells) values.getOrInsert(keyOf(cell), []).push(cell.value);
  return (cell) => values.get(keyOf(cell))?.some((value) => equalBytes(value, cell.value)) === true;
}

/** Returns the cells of the rows that were found. */
export const cellsIn = (results: readonly (Result | null)[]): Cell[] =>
  results.flatMap((result) => result?.cells ?? []);

/** Returns the rows of the cells, each once. */
export const rowsOf = (cells: readonly RawCell[]): Uint8Array[] => [
  ...new Map(cells.map(({ row }) => [mapKeyOf(row), row])).values(),
];

/** Returns every version of a local table's rows as of a TSO; nothing if that history is gone. */
export async function readAsOf(
  table: Table,
  rows: Uint8Array[],
  asOf: bigint,
): Promise<(Result | null)[]> {
  try {
    return await table.getMany(rows, { versions: Infinity, asOf });
  } catch (error) {
    if (error instanceof SnapshotTooOld) return [];
    throw error;
  }
}

async function* cellsOf(results: Results): AsyncGenerator<Cell, void> {
  for await (const result of results) if (result !== null) yield* result.cells;
}

function expiryMs({ families }: TableSchema, { family, ts, tags }: Cell): number {
  const { ttlSeconds } = familySettings(families.find(({ name }) => name === family)!);
  let ttlMs = ttlSeconds === TTL_FOREVER ? Infinity : ttlSeconds * 1000;
  for (let at = 0; at < tags.length; at += 2 + u16(tags, at)) {
    if (tags[at + 2] === TAG_TTL) ttlMs = Math.min(ttlMs, Number(u64(tags, at + 3)));
  }
  return Number(ts) + ttlMs;
}
