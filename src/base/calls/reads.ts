/** The requests of reads. Every function throws IllegalArgumentException for a wrong argument. */
import { copyArgument } from '../model/argument_copy.ts';
import {
  IllegalArgumentException,
  READ_DEFAULT,
  SnapshotTooOld,
  normalizeRead,
  normalizeScan,
  shown,
  toItems,
  fromInstant,
} from '../model/index.ts';
import type {
  AsOf,
  Bytes,
  ExplainTarget,
  ReadOptions,
  ReadSpec,
  ScanOptions,
  ScanSpec,
} from '../model/index.ts';
import { ownRow } from '../mutation/index.ts';

/** The checked options of a read. */
export interface ReadRequest<Spec extends ReadSpec = ReadSpec> {
  readonly spec: Spec;
  /** The caller's value, not yet converted: unlike a TSO, a Date may be the current millisecond. */
  readonly asOf: AsOf | undefined;
}

export type ScanRequest = ReadRequest<ScanSpec>;

const PLAIN_READ: ReadRequest = { spec: READ_DEFAULT, asOf: undefined };

/** Returns the request for the options of `get` or `getMany`. */
export function toRead(options: ReadOptions | undefined): ReadRequest {
  if (options === undefined) return PLAIN_READ;
  const spec = normalizeRead(options);
  if (spec.families === null) refuseEmptyColumns(options);
  return { spec, asOf: copyArgument(fromInstant(options.asOf)) };
}

/** Returns the request for the options of `scan` or `count`. */
export function toScan(options: ScanOptions | undefined): ScanRequest {
  const spec = normalizeScan(options);
  if (options !== undefined && options !== null) {
    refuseUnsetPrefix(options);
    if (spec.families === null) refuseEmptyColumns(options);
  }
  return { spec, asOf: copyArgument(fromInstant(options?.asOf)) };
}

/** Refuses lists that name no column between them, which HBase takes for all columns. */
export function refuseEmptyColumns({ columns, families }: ReadOptions): void {
  if ((columns ?? families) === undefined || columns?.length || families?.length) return;
  throw new IllegalArgumentException(
    `The option ${columns ? 'columns' : 'families'} is empty, which would read all columns: name some, skip the read, or omit the option if you mean that`,
  );
}

/** Refuses a `prefix` that is named but unset, which is mostly a variable that has no value. */
export function refuseUnsetPrefix(options: { readonly prefix?: unknown }): void {
  if (!('prefix' in options) || (options.prefix ?? null) !== null) return;
  throw new IllegalArgumentException(
    `The option prefix is ${shown(options.prefix)}, which would read all rows: give it a value, or omit the option if you mean that`,
  );
}

/** Returns copies of the rows of `getMany`. */
export function toRows(rows: Iterable<Bytes>): Uint8Array[] {
  return Array.from(toItems(rows, 'rows'), ownRow);
}

/** Returns the argument of `explain`, whose options are still to be checked. */
export function checkExplainTarget(target: ExplainTarget): ExplainTarget {
  const isObject = typeof target === 'object' && target !== null;
  if (isObject && 'get' in target !== 'scan' in target) {
    const extra = Object.keys(target).find((name) => !['get', 'options', 'scan'].includes(name));
    if (extra === undefined && ('get' in target || !('options' in target))) return target;
  }
  throw new IllegalArgumentException(
    `what to explain is { get: row, options } or { scan: options }, not ${shown(target)}`,
  );
}

/** The read to explain. That of a get has a row. */
export type ExplainRequest = (ReadRequest & { readonly row: Uint8Array }) | ScanRequest;

/** Returns the request of `explain`. */
export function toExplain(given: ExplainTarget): ExplainRequest {
  const target = checkExplainTarget(given);
  if ('scan' in target) return toScan(target.scan);
  return { row: ownRow(target.get), ...toRead(target.options) };
}

/**
 * Reads a repeat's result as of the first commit or, if that history is gone, as of now. An error
 * would make the client believe that nothing was written.
 */
export async function readRepeated<T>(
  tso: bigint,
  read: (at: { readonly asOf?: bigint }) => Promise<T>,
): Promise<T> {
  try {
    return await read({ asOf: tso });
  } catch (error) {
    if (!(error instanceof SnapshotTooOld)) throw error;
    return read({});
  }
}
