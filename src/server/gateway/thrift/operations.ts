/** The parts of reads and writes that both services share, with the rules of HBase's Java client. */
import { yieldToLoop } from '../../../io/index.ts';
import { equalBytes } from '../../../base/cell/index.ts';
import { DoNotRetryIOException, IllegalArgumentException } from '../../../base/model/index.ts';
import type {
  Column,
  Operation,
  ReadOptions,
  Result,
  ScanOptions,
} from '../../../base/model/index.ts';
import { decoded } from './codecs.ts';
import type { Codec } from './codecs.ts';
import type { CallContext } from './method.ts';
import { OpenScan } from './open_scan.ts';
import type { Page, ResultsCodec } from './open_scan.ts';
import { Pace } from './pace.ts';
import { ATTRIBUTE_ENTRIES } from './protections.ts';
import { ALL_OUTCOMES } from '../../../base/model/conveniences.ts';

/** Options under construction. Undefined members are left for the store to ignore. */
export type Draft<T> = { -readonly [K in keyof T]?: T[K] | undefined };

/** A column, or with a null qualifier a whole family. */
export interface ColumnName {
  readonly family: string;
  readonly qualifier: Uint8Array | null;
}

/** The attributes that HBase's servers act on without a coprocessor. */
export interface Attributes {
  readonly ttl?: number;
  readonly raw?: boolean;
  readonly isolation?: 'READ_UNCOMMITTED';
  readonly returnResults?: boolean;
}

export const NO_ATTRIBUTES: Attributes = {};

export const ATTRIBUTES: Codec<Attributes, never> = decoded(ATTRIBUTE_ENTRIES, (entries) => {
  if (entries.length === 0) return NO_ATTRIBUTES;
  const attributes: { -readonly [K in keyof Attributes]: Attributes[K] } = {};
  for (const [name, value] of entries) {
    const isSet = (value[0] ?? 0) !== 0;
    if (name === '_raw_') attributes.raw = isSet;
    else if (name === '_rr_') attributes.returnResults = isSet;
    else if (name === '_isolationlevel_' && value[0] === 1)
      attributes.isolation = 'READ_UNCOMMITTED';
    else if (name === '_ttl') {
      if (value.length < 8) throw new IllegalArgumentException('the attribute _ttl needs 8 bytes');
      // HBase's "for ever" is 2^63-1.
      const ttl = Number(value.readBigInt64BE());
      if (ttl <= Number.MAX_SAFE_INTEGER) attributes.ttl = ttl;
    }
  }
  return attributes;
});

/** Returns the draft as options: the store treats an undefined member as an absent one. */
export const finished = <T>(draft: Draft<T>): T => draft as T;

/** Adds columns to a read. As with `Get#addColumn`, a column narrows a family named before it. */
export function selectColumns(options: Draft<ReadOptions>, names: readonly ColumnName[]): void {
  if (names.length === 0) return;
  const byFamily = new Map<string, Column[]>();
  for (const { family, qualifier } of names) {
    const columns = qualifier === null ? [] : (byFamily.get(family) ?? []);
    if (qualifier !== null) columns.push([family, qualifier]);
    byFamily.set(family, columns);
  }
  options.columns = [...byFamily.values()].flat();
  options.families = [...byFamily.keys()].filter((family) => byFamily.get(family)!.length === 0);
}

/** Returns the markers that remain of a delete: `Delete#addFamily` drops earlier ones of its family. */
export function withoutReplaced<T extends ColumnName>(
  markers: readonly T[],
  isFamily: (marker: T) => boolean,
): T[] {
  const lastAt = new Map<string, number>();
  for (const [at, marker] of markers.entries()) if (isFamily(marker)) lastAt.set(marker.family, at);
  return markers.filter(({ family }, at) => at >= (lastAt.get(family) ?? 0));
}

/** Sets the bounds of a scan. As with `Scan#setStopRow`, equal bounds select that one row. */
export function selectRows(
  options: Draft<ScanOptions>,
  start?: Uint8Array,
  stop?: Uint8Array,
): void {
  options.start = start;
  options.stop = stop;
  if (start !== undefined && stop !== undefined && equalBytes(start, stop)) {
    options.stopInclusive = true;
  }
}

/** Returns a count in which zero or less means "not set". */
export const positive = (count: number | undefined): number | undefined =>
  count !== undefined && count > 0 ? count : undefined;

/** Returns a scan that has not read yet. Throws IllegalArgumentException for bad options. */
export function startScan(
  context: CallContext,
  table: string,
  options: ScanOptions,
  codec: ResultsCodec,
): OpenScan {
  return new OpenScan(context.connection.table(table).scan(options), codec, context, table);
}

/** Returns the next page of an open scanner. Throws UnknownScannerException. */
export function nextPage(context: CallContext, id: number, count: number): Promise<Page> {
  const { scanners, responseBytesMax, protocol } = context;
  return scanners.use(id, (scan) => scan.next(count, responseBytesMax(), protocol.Writer));
}

/** Gets in one step, between which the size of the response is checked. */
const GETS_MAX = 100;

/**
 * Returns a result or null for each get; `read` fetches a part of them. Throws
 * DoNotRetryIOException if they are too large for one response.
 */
export async function readAll<T>(
  context: CallContext,
  gets: readonly T[],
  read: (part: T[]) => Promise<(Result | null)[]>,
): Promise<(Result | null)[]> {
  const results: (Result | null)[] = [];
  const bytesMax = context.responseBytesMax();
  const pace = new Pace(context.env);
  for (let bytes = 0; results.length < gets.length; await pace.pause()) {
    for (const result of await read(gets.slice(results.length, results.length + GETS_MAX))) {
      results.push(result);
      bytes += result?.packed.length ?? 0;
    }
    if (bytes <= bytesMax || gets.length === 1) continue;
    throw new DoNotRetryIOException(
      `the ${gets.length} rows are larger than the ${bytesMax} bytes of a response; get fewer at once`,
    );
  }
  return results;
}

/** Rows and cells of one part of a batch: about 10 ms of work. */
export const PART_ITEMS_MAX = 8192;

/** Runs `work` on consecutive parts of `rows`, and lets other requests run between them. */
export async function inParts<T>(
  { env }: CallContext,
  rows: readonly T[],
  countCells: (row: T) => number,
  work: (part: readonly T[]) => Promise<void> | void,
): Promise<void> {
  for (let from = 0, to = 0; from < rows.length; from = to) {
    if (from > 0) await yieldToLoop(env.timers);
    for (let items = 0; to < rows.length && items < PART_ITEMS_MAX; to++) {
      items += 1 + countCells(rows[to]!);
    }
    await work(rows.slice(from, to));
  }
}

function countCells(operation: Operation): number {
  if ('put' in operation && Array.isArray(operation.values)) return operation.values.length;
  if ('mutateRow' in operation) return operation.mutations.length;
  if (!('delete' in operation)) return 1;
  return (operation.spec?.columns?.length ?? 0) + (operation.spec?.versions?.length ?? 0) + 1;
}

/** Runs operations that succeed or fail one by one. Throws the first failure after all were tried. */
export async function runBatch(
  context: CallContext,
  table: string,
  operations: readonly Operation[],
): Promise<(Result | null)[]> {
  const results: (Result | null)[] = [];
  let failure: Error | undefined;
  await inParts(context, operations, countCells, async (part) => {
    for (const outcome of await context.connection.table(table).batch(part, ALL_OUTCOMES)) {
      if (outcome.ok) results.push(outcome.result);
      else failure ??= outcome.error;
    }
  });
  if (failure !== undefined) throw failure;
  return results;
}
