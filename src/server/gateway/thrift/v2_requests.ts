/** The gets, scans and mutations of Thrift 2 in the model's form (HBase: thrift2.ThriftUtilities). */
import { LATEST, NO_BYTES } from '../../../base/cell/index.ts';
import { parseFilter } from '../../../base/filter/index.ts';
import { IllegalArgumentException, toRow, toTimestamp } from '../../../base/model/index.ts';
import type {
  CellInput,
  Column,
  DeleteSpec,
  Durability,
  FilterSpec,
  IncrementOptions,
  Mutation,
  ReadOptions,
  ScanOptions,
} from '../../../base/model/index.ts';
import { ProtoReader, readFilter } from '../../../protocol/hbase/index.ts';
import {
  BINARY,
  BOOL,
  I32,
  I64,
  TEXT,
  decoded,
  enumeration,
  field,
  list,
  map,
  optional,
  struct,
} from './codecs.ts';
import type { Codec, Decoded } from './codecs.ts';
import {
  ATTRIBUTES,
  NO_ATTRIBUTES,
  finished,
  positive,
  selectColumns,
  selectRows,
  withoutReplaced,
} from './operations.ts';
import type { Attributes, Draft } from './operations.ts';
import { ATTRIBUTE_ENTRIES, AUTHORIZATION, CELL_VISIBILITY } from './protections.ts';

export type Put = Extract<Mutation, { put: unknown }>;
export type Increment = Extract<Mutation, { increment: unknown }>;
export type Append = Extract<Mutation, { append: unknown }>;

export interface Get {
  readonly get: Uint8Array;
  readonly options: ReadOptions;
  /** The result has no cells. */
  readonly isExistenceOnly: boolean;
}

/** Mutations of one row that are applied atomically. */
export interface RowMutations {
  readonly mutateRow: Uint8Array;
  readonly mutations: readonly Mutation[];
}

export const DURABILITY: Codec<Durability, string> = enumeration('TDurability', [
  'USE_DEFAULT',
  'SKIP_WAL',
  'ASYNC_WAL',
  'SYNC_WAL',
  'FSYNC_WAL',
]);

// Checked as they are read, so that a bad element refuses a whole list before anything is written.
const row = field(1, decoded(BINARY, toRow));
const TIMESTAMP = decoded(I64, (ts) => toTimestamp(ts, 'timestamp'));

const attributesAt = (id: number) => field(id, ATTRIBUTES, NO_ATTRIBUTES);
const TIME_RANGE = struct('TTimeRange', { min: field(1, I64), max: field(2, I64) });
const COLUMNS = list(
  struct('TColumn', {
    family: field(1, TEXT),
    qualifier: field<Uint8Array | null, never>(2, BINARY, null),
    ts: optional(3, TIMESTAMP),
  }),
);
const CELLS = list(
  struct('TColumnValue', {
    family: field(1, TEXT),
    qualifier: field(2, BINARY),
    value: field(3, BINARY),
    ts: optional(4, TIMESTAMP),
  }),
);

/** The serialized filter wins over the one in the filter language. */
function filterOf(read: {
  filterText?: Buffer | undefined;
  filterBytes?: Buffer | undefined;
}): FilterSpec | undefined {
  if (read.filterBytes !== undefined) return readFilter(new ProtoReader(read.filterBytes), 0);
  return read.filterText === undefined ? undefined : parseFilter(read.filterText);
}

export const GET: Codec<Get, never> = decoded(
  struct('TGet', {
    row,
    columns: field(2, COLUMNS, []),
    ts: optional(3, I64),
    timeRange: optional(4, TIME_RANGE),
    versions: optional(5, I32),
    filterText: optional(6, BINARY),
    attributes: attributesAt(7),
    authorizations: optional(8, AUTHORIZATION),
    cacheBlocks: optional(11, BOOL),
    storeLimit: field(12, I32, -1),
    storeOffset: optional(13, I32),
    isExistenceOnly: field(14, BOOL, false),
    filterBytes: optional(15, BINARY),
  }),
  (get) => {
    const options: Draft<ReadOptions> = {
      ts: get.ts,
      timeRange: get.ts === undefined ? get.timeRange : undefined,
      versions: get.versions,
      filter: filterOf(get),
      cacheBlocks: get.cacheBlocks,
      storeLimit: get.storeLimit < 0 ? undefined : get.storeLimit,
      storeOffset: positive(get.storeOffset),
      isolation: get.attributes.isolation,
    };
    selectColumns(options, get.columns);
    return { get: get.row, options: finished(options), isExistenceOnly: get.isExistenceOnly };
  },
);

export const SCAN: Codec<ScanOptions, never> = decoded(
  struct('TScan', {
    start: optional(1, BINARY),
    stop: optional(2, BINARY),
    columns: field(3, COLUMNS, []),
    versions: optional(5, I32),
    timeRange: optional(6, TIME_RANGE),
    filterText: optional(7, BINARY),
    batch: optional(8, I32),
    attributes: attributesAt(9),
    authorizations: optional(10, AUTHORIZATION),
    reversed: optional(11, BOOL),
    cacheBlocks: optional(12, BOOL),
    familyTimeRanges: optional(13, map(TEXT, TIME_RANGE)),
    limit: optional(15, I32),
    filterBytes: optional(18, BINARY),
  }),
  (scan) => {
    const options: Draft<ScanOptions> = {
      versions: scan.versions,
      timeRange: scan.timeRange,
      familyTimeRanges: scan.familyTimeRanges && Object.fromEntries(scan.familyTimeRanges),
      filter: filterOf(scan),
      batch: positive(scan.batch),
      limit: positive(scan.limit),
      reversed: scan.reversed,
      cacheBlocks: scan.cacheBlocks,
      raw: scan.attributes.raw,
      isolation: scan.attributes.isolation,
    };
    selectRows(options, scan.start, scan.stop);
    selectColumns(options, scan.columns);
    return finished(options);
  },
);

export const PUT: Codec<Put, never> = decoded(
  struct('TPut', {
    row,
    cells: field(2, CELLS),
    ts: optional(3, TIMESTAMP),
    attributes: attributesAt(5),
    durability: optional(6, DURABILITY),
    visibility: optional(7, CELL_VISIBILITY),
  }),
  ({ row: put, cells, ts, attributes: { ttl }, durability }) => {
    if (cells.length === 0) throw new IllegalArgumentException('No columns to insert');
    return {
      put,
      values: cells.map(finished<CellInput>),
      options: finished({ ts, ttl, durability }),
    };
  },
);

/** TDeleteType, by the member of DeleteSpec that each value fills. */
const DELETE_TYPE = enumeration('TDeleteType', [
  'versions',
  'columns',
  'families',
  'familyVersions',
]);

const DELETE_FIELDS = struct('TDelete', {
  row,
  columns: optional(2, COLUMNS),
  ts: optional(3, TIMESTAMP),
  type: field(4, DELETE_TYPE, 'columns'),
  attributes: optional(6, ATTRIBUTE_ENTRIES),
  durability: optional(7, DURABILITY),
});

/** Each column has its own timestamp, and a DeleteSpec has one: a TDelete may become several. */
function deletesOf(deletion: Decoded<typeof DELETE_FIELDS>): Mutation[] {
  const { columns, type, durability } = deletion;
  const deleteOf = (spec: Draft<DeleteSpec>): Mutation => ({
    delete: deletion.row,
    spec: finished<DeleteSpec>({ ...spec, durability }),
  });
  // With columns, HBase ignores the timestamp of the TDelete itself.
  if (columns === undefined) return [deleteOf({ ts: deletion.ts })];
  if (columns.length === 0) return [deleteOf({})];
  const isOfFamilies = type === 'families' || type === 'familyVersions';
  const byTimestamp = new Map<bigint, Column[]>();
  for (const { family, qualifier, ts } of withoutReplaced(columns, () => type === 'families')) {
    if (type === 'familyVersions' && ts === undefined) {
      throw new IllegalArgumentException(`DELETE_FAMILY_VERSION needs a timestamp in each column`);
    }
    const names = byTimestamp.getOrInsert(ts ?? LATEST, []);
    names.push(isOfFamilies ? family : [family, qualifier ?? NO_BYTES]);
  }
  return [...byTimestamp].map(([ts, names]) => deleteOf({ [type]: names, ts }));
}

export const DELETE: Codec<RowMutations, never> = decoded(DELETE_FIELDS, (deletion) => ({
  mutateRow: deletion.row,
  mutations: deletesOf(deletion),
}));

export const ROW_MUTATIONS: Codec<RowMutations, never> = decoded(
  struct('TRowMutations', {
    row,
    mutations: field(
      2,
      list(struct('TMutation', { put: optional(1, PUT), deletion: optional(2, DELETE) })),
    ),
  }),
  ({ row: mutateRow, mutations }) => ({
    mutateRow,
    mutations: mutations.flatMap(({ put, deletion }) => put ?? deletion?.mutations ?? []),
  }),
);

function deltaOptions(delta: {
  attributes: Attributes;
  durability: Durability | undefined;
  returnResults: boolean | undefined;
}): IncrementOptions {
  const { attributes, durability, returnResults = attributes.returnResults } = delta;
  return finished<IncrementOptions>({ ttl: attributes.ttl, durability, returnResults });
}

const AMOUNTS = list(
  struct('TColumnIncrement', {
    family: field(1, TEXT),
    qualifier: field(2, BINARY),
    amount: field(3, I64, 1n),
  }),
);

export const INCREMENT: Codec<Increment, never> = decoded(
  struct('TIncrement', {
    row,
    amounts: field(2, AMOUNTS),
    attributes: attributesAt(4),
    durability: optional(5, DURABILITY),
    visibility: optional(6, CELL_VISIBILITY),
    returnResults: optional(7, BOOL),
  }),
  (one) => ({ increment: one.row, amounts: one.amounts, options: deltaOptions(one) }),
);

export const APPEND: Codec<Append, never> = decoded(
  struct('TAppend', {
    row,
    cells: field(2, CELLS),
    attributes: attributesAt(3),
    durability: optional(4, DURABILITY),
    visibility: optional(5, CELL_VISIBILITY),
    returnResults: optional(6, BOOL),
  }),
  (one) => ({
    append: one.row,
    // HBase ignores the timestamps of the cells.
    values: one.cells.map(({ family, qualifier, value }) => ({ family, qualifier, value })),
    options: deltaOptions(one),
  }),
);
