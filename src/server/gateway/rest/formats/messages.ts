/**
 * The messages of HBase's REST API, described once for JSON, XML and protobuf. A key is the
 * field's name in JSON and XML; `number` is its number in protobuf. Bytes are base64 in JSON and
 * XML. HBase: the classes of org.apache.hadoop.hbase.rest.model.
 */

/** `attributes` and `properties` are maps of texts. Attributes stand beside the other fields. */
export type Scalar = 'bytes' | 'text' | 'int' | 'long' | 'bool' | 'double';
export type Kind = Scalar | 'attributes' | 'properties' | Message;

export interface Field {
  readonly number: number;
  readonly kind: Kind;
  readonly isList?: true;
  /** By default lists and messages are child elements, and other fields are attributes. */
  readonly xml?: 'element' | 'content' | 'wrapped';
  /** `only`: JSON and XML lack the field. `name`: protobuf has just the message's name. */
  readonly protobuf?: 'only' | 'name';
}

export interface Message<T = unknown> {
  /** Its element in XML. */
  readonly name: string;
  readonly fields: ReadonlyMap<string, Field>;
  /** Carries the type of its values; never set. */
  readonly value?: T;
}

export type Texts = Readonly<Record<string, string>>;
/** A value of any message. */
export type Members = Readonly<Record<string, unknown>>;

/** Decodes the items of a message's lists. A caller passes its own to spread that work over time. */
export type ListMapper = <T>(items: readonly T[], read: (item: T) => unknown) => unknown[];

export const mapAtOnce: ListMapper = (items, read) => items.map(read);

/** A request with more is refused: each value becomes an object, many times its size. */
export const VALUES_MAX = 400_000;

function message<T>(name: string, fields: Record<keyof NoInfer<T>, Field>): Message<T> {
  return { name, fields: new Map(Object.entries<Field>(fields)) };
}

const one = (number: number, kind: Kind): Field => ({ number, kind });
const list = (number: number, kind: Kind): Field => ({ number, kind, isList: true });

export interface RestCell {
  /** `family:qualifier`. */
  readonly column?: Uint8Array;
  readonly timestamp?: bigint;
  readonly $?: Uint8Array;
  /** Cellar's own: the type of a delete marker in a raw scan. */
  readonly type?: string;
}

export interface RestRow {
  readonly key?: Uint8Array;
  readonly Cell: readonly RestCell[];
}

export interface CellSet {
  readonly Row: readonly RestRow[];
}

const CELL = message<RestCell>('Cell', {
  column: one(2, 'bytes'),
  timestamp: one(3, 'long'),
  $: { number: 4, kind: 'bytes', xml: 'content' },
  type: one(100, 'text'),
});

export const ROW: Message<RestRow> = message('Row', { key: one(1, 'bytes'), Cell: list(2, CELL) });
export const CELL_SET: Message<CellSet> = message('CellSet', { Row: list(1, ROW) });

export interface ScannerSpec {
  readonly startRow?: Uint8Array;
  readonly endRow?: Uint8Array;
  readonly column: readonly Uint8Array[];
  /** Cells in one response. */
  readonly batch?: number;
  readonly startTime?: bigint;
  readonly endTime?: bigint;
  readonly maxVersions?: number;
  /** A filter as JSON text. */
  readonly filter?: string;
  readonly caching?: number;
  readonly labels: readonly string[];
  readonly cacheBlocks?: boolean;
  readonly limit?: number;
  readonly includeStartRow?: boolean;
  readonly includeStopRow?: boolean;
}

export const SCANNER: Message<ScannerSpec> = message('Scanner', {
  startRow: one(1, 'bytes'),
  endRow: one(2, 'bytes'),
  column: list(3, 'bytes'),
  batch: one(4, 'int'),
  startTime: one(5, 'long'),
  endTime: one(6, 'long'),
  maxVersions: one(7, 'int'),
  filter: { number: 8, kind: 'text', xml: 'element' },
  caching: one(9, 'int'),
  labels: list(10, 'text'),
  cacheBlocks: one(11, 'bool'),
  limit: one(12, 'int'),
  includeStartRow: one(13, 'bool'),
  includeStopRow: one(14, 'bool'),
});

export interface RestFamily {
  readonly name?: string;
  readonly attributes: Texts;
  readonly ttl?: number;
  readonly maxVersions?: number;
  readonly compression?: string;
}

interface RestSchema {
  readonly name?: string;
  readonly ColumnSchema: readonly RestFamily[];
  readonly attributes: Texts;
  readonly readOnly?: boolean;
}

const FAMILY = message<RestFamily>('ColumnSchema', {
  name: one(1, 'text'),
  attributes: one(2, 'attributes'),
  ttl: { number: 3, kind: 'int', protobuf: 'only' },
  maxVersions: { number: 4, kind: 'int', protobuf: 'only' },
  compression: { number: 5, kind: 'text', protobuf: 'only' },
});

export const SCHEMA: Message<RestSchema> = message('TableSchema', {
  name: one(1, 'text'),
  ColumnSchema: list(3, FAMILY),
  attributes: one(2, 'attributes'),
  readOnly: { number: 5, kind: 'bool', protobuf: 'only' },
});

export const TABLE_LIST: Message<{ table: readonly { name: string }[] }> = message('TableList', {
  table: { ...list(1, message('table', { name: one(1, 'text') })), protobuf: 'name' },
});

export interface RestRegion {
  readonly id: bigint;
  readonly startKey: Uint8Array;
  readonly endKey: Uint8Array;
  /** `host:port`. */
  readonly location: string;
  readonly name: string;
}

const REGION = message<RestRegion>('Region', {
  id: one(4, 'long'),
  startKey: one(2, 'bytes'),
  endKey: one(3, 'bytes'),
  location: one(5, 'text'),
  name: one(1, 'text'),
});

export const TABLE_INFO: Message<{ name: string; Region: readonly RestRegion[] }> = message(
  'TableInfo',
  { name: one(1, 'text'), Region: list(2, REGION) },
);

export const NAMESPACES: Message<{ Namespace: readonly string[] }> = message('Namespaces', {
  Namespace: list(1, 'text'),
});

export const NAMESPACE: Message<{ properties: Texts }> = message('NamespaceProperties', {
  properties: one(1, 'properties'),
});

export const CLUSTER_VERSION: Message<{ Version: string }> = message('ClusterVersion', {
  Version: one(1, 'text'),
});

type VersionPart = 'REST' | 'JVM' | 'OS' | 'Server' | 'Jersey' | 'Version' | 'Revision';

export const VERSION: Message<Record<VersionPart, string>> = message('Version', {
  REST: one(1, 'text'),
  JVM: one(2, 'text'),
  OS: one(3, 'text'),
  Server: one(4, 'text'),
  Jersey: one(5, 'text'),
  Version: one(6, 'text'),
  Revision: one(7, 'text'),
});

/** The counters of a region's load, with their numbers in this API's protobuf. */
export const REGION_COUNTERS = {
  stores: 2,
  storefiles: 3,
  storefileSizeMB: 4,
  memStoreSizeMB: 5,
  storefileIndexSizeKB: 6,
  readRequestsCount: 7,
  writeRequestsCount: 8,
  rootIndexSizeKB: 9,
  totalStaticIndexSizeKB: 10,
  totalStaticBloomSizeKB: 11,
  totalCompactingKVs: 12,
  currentCompactedKVs: 13,
} as const;

export type RegionCounters = Readonly<Record<keyof typeof REGION_COUNTERS, number>>;
export type RegionLoad = RegionCounters & { readonly name: Uint8Array };

export interface NodeLoad {
  /** `host:port`. */
  readonly name: string;
  readonly startCode: number;
  readonly requests: number;
  readonly heapSizeMB: number;
  readonly maxHeapSizeMB: number;
  readonly Region: readonly RegionLoad[];
}

export interface ClusterLoad {
  readonly LiveNodes: readonly NodeLoad[];
  readonly DeadNodes: readonly string[];
  readonly regions: number;
  readonly requests: number;
  readonly averageLoad: number;
}

const REGION_LOAD = message('Region', {
  name: one(1, 'bytes'),
  ...Object.fromEntries(
    Object.entries(REGION_COUNTERS)
      .filter(([name]) => name !== 'memStoreSizeMB')
      .map(([name, number]) => [name, one(number, 'long')]),
  ),
  // Last in HBase's JSON.
  memStoreSizeMB: one(REGION_COUNTERS.memStoreSizeMB, 'long'),
});

const NODE = message<NodeLoad>('Node', {
  name: one(1, 'text'),
  startCode: one(2, 'long'),
  requests: one(3, 'long'),
  heapSizeMB: one(4, 'int'),
  maxHeapSizeMB: one(5, 'int'),
  Region: list(6, REGION_LOAD),
});

export const CLUSTER_STATUS: Message<ClusterLoad> = message('ClusterStatus', {
  LiveNodes: { ...list(1, NODE), xml: 'wrapped' },
  DeadNodes: { ...list(2, 'text'), xml: 'wrapped' },
  regions: one(3, 'int'),
  requests: one(4, 'long'),
  averageLoad: one(5, 'double'),
});
