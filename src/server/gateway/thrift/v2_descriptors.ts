/**
 * The names and descriptors of Thrift 2. A descriptor carries its attributes twice: as a map of
 * texts, and the common ones as typed fields, which win.
 */
import { asSentByHBase } from '../../../base/model/descriptors/changes.ts';
import {
  DEFAULT_NAMESPACE,
  FAMILY_ATTRIBUTES,
  canonicalTableName,
  findAttribute,
  parseTableName,
} from '../../../base/model/index.ts';
import type { FamilySchema, TableSchema } from '../../../base/model/index.ts';
import { BOOL, I16, I32, TEXT, enumeration, field, list, map, optional, struct } from './codecs.ts';
import type { Codec, Field } from './codecs.ts';
import { DURABILITY } from './v2_requests.ts';

type Texts = Readonly<Record<string, string>>;

export interface Namespace {
  readonly name: string;
  readonly configuration: Texts;
}

/** Returns a codec of the model's form of a value. */
function converted<WireIn, WireOut, T>(
  { type, read, write }: Codec<WireIn, WireOut>,
  toModel: (value: WireIn) => T,
  toWire: (value: T) => WireOut,
): Codec<T> {
  return {
    type,
    read: (reader) => toModel(read(reader)),
    write: (writer, value) => write(writer, toWire(value)),
  };
}

const TEXTS = converted(
  map(TEXT, TEXT),
  (entries): Texts => Object.fromEntries(entries),
  Object.entries,
);
const unlessEmpty = (texts: Texts): Texts | undefined =>
  Object.keys(texts).length === 0 ? undefined : texts;

export const TABLE_NAME: Codec<string> = converted(
  struct('TTableName', { namespace: field(1, TEXT, ''), qualifier: field(2, TEXT) }),
  ({ namespace, qualifier }) =>
    canonicalTableName(`${namespace || DEFAULT_NAMESPACE}:${qualifier}`),
  parseTableName,
);

export const NAMESPACE: Codec<Namespace> = converted(
  struct('TNamespaceDescriptor', { name: field(1, TEXT), configuration: field(2, TEXTS, {}) }),
  (namespace): Namespace => namespace,
  ({ name, configuration }) => ({ name, configuration: unlessEmpty(configuration) }),
);

const number = (codec: Codec<number>): Codec<string> => converted(codec, String, Number);
const FLAG = converted(BOOL, String, (text) => text.toLowerCase() === 'true');
/** A word that the enum lacks, such as BROTLI, is sent as `fallback`; the map has the true one. */
const word = (what: string, words: readonly (string | null)[], fallback: string): Codec<string> =>
  converted(
    enumeration(what, words),
    (text) => text,
    (text) => (words.includes(text.toUpperCase()) ? text.toUpperCase() : fallback),
  );

// prettier-ignore
const TYPED_ATTRIBUTES: Readonly<Record<string, Field<string | undefined, string>>> = {
  BLOCKSIZE: optional(4, number(I32)),
  BLOOMFILTER: optional(5, word('TBloomFilterType', ['NONE', 'ROW', 'ROWCOL', 'ROWPREFIX_FIXED_LENGTH'], 'ROW')),
  COMPRESSION: optional(6, word('TCompressionAlgorithm', ['LZO', 'GZ', 'NONE', 'SNAPPY', 'LZ4', 'BZIP2', 'ZSTD'], 'NONE')),
  DFS_REPLICATION: optional(7, number(I16)),
  DATA_BLOCK_ENCODING: optional(8, word('TDataBlockEncoding', ['NONE', null, 'PREFIX', 'DIFF', 'FAST_DIFF', null, null, 'ROW_INDEX_V1'], 'NONE')),
  KEEP_DELETED_CELLS: optional(9, word('TKeepDeletedCells', ['FALSE', 'TRUE', 'TTL'], 'FALSE')),
  VERSIONS: optional(10, number(I32)),
  MIN_VERSIONS: optional(11, number(I32)),
  REPLICATION_SCOPE: optional(12, number(I32)),
  TTL: optional(13, number(I32)),
  BLOCKCACHE: optional(14, FLAG),
  CACHE_BLOOMS_ON_WRITE: optional(15, FLAG),
  CACHE_DATA_ON_WRITE: optional(16, FLAG),
  CACHE_INDEX_ON_WRITE: optional(17, FLAG),
  COMPRESS_TAGS: optional(18, FLAG),
  EVICT_BLOCKS_ON_CLOSE: optional(19, FLAG),
  IN_MEMORY: optional(20, FLAG),
};

export const FAMILY: Codec<FamilySchema> = converted(
  struct('TColumnFamilyDescriptor', {
    name: field(1, TEXT),
    attributes: field(2, TEXTS, {}),
    configuration: field(3, TEXTS, {}),
    ...TYPED_ATTRIBUTES,
  }),
  ({ name, attributes, configuration, ...typed }): FamilySchema => {
    const given = Object.entries<string | undefined>(typed).filter(
      ([, text]) => text !== undefined,
    );
    return {
      name,
      configuration,
      attributes: { ...attributes, ...(Object.fromEntries(given) as Texts) },
    };
  },
  ({ name, attributes, configuration }) => {
    const typed = Object.keys(TYPED_ATTRIBUTES).map(
      (key) => [key, attributes[key] ?? findAttribute(FAMILY_ATTRIBUTES, key)!.default] as const,
    );
    return {
      ...Object.fromEntries(typed),
      name,
      attributes,
      configuration: unlessEmpty(configuration),
    };
  },
);

/** HBase's table descriptors have one map for attributes and configuration. */
export const TABLE: Codec<TableSchema> = converted(
  struct('TTableDescriptor', {
    name: field(1, TABLE_NAME),
    families: field(2, list(FAMILY), []),
    attributes: field(3, TEXTS, {}),
    durability: optional(4, DURABILITY),
  }),
  ({ name, families, attributes, durability }): TableSchema => ({
    name,
    families,
    attributes: durability === undefined ? attributes : { ...attributes, DURABILITY: durability },
    configuration: {},
  }),
  (table) => ({
    name: table.name,
    families: asSentByHBase(table).families,
    attributes: { IS_META: 'false', ...table.configuration, ...table.attributes },
    durability: table.attributes['DURABILITY']?.toUpperCase() ?? 'USE_DEFAULT',
  }),
);
