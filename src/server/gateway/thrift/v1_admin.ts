/** The administration of Thrift 1 (HBase: thrift.ThriftHBaseServiceHandler). */
import { asSentByHBase } from '../../../base/model/descriptors/changes.ts';
import { mapExistingTables } from '../../../base/model/existing_tables.ts';
import {
  IllegalArgumentException,
  TTL_FOREVER,
  TableNotFoundException,
} from '../../../base/model/index.ts';
import type { FamilySchema, FamilySpec } from '../../../base/model/index.ts';
import {
  BINARY,
  BOOL,
  BYTE,
  I32,
  I64,
  TEXT,
  decoded,
  encoded,
  field,
  list,
  map,
  struct,
} from './codecs.ts';
import { locateRegions, locateRow, readClusterId } from './locations.ts';
import type { Location } from './locations.ts';
import { ILLEGAL_ARGUMENT, command, query } from './method.ts';
import type { Method, Methods } from './method.ts';
import { table } from './v1_columns.ts';

/** The fallbacks are the protocol's defaults, which are not those of HBase's Java client. */
const DESCRIPTOR = struct('ColumnDescriptor', {
  name: field(1, TEXT, ''),
  versions: field(2, I32, 3),
  compression: field(3, TEXT, 'NONE'),
  inMemory: field(4, BOOL, false),
  bloomFilter: field(5, TEXT, 'NONE'),
  bloomVectorSize: field(6, I32, 0),
  bloomHashes: field(7, I32, 0),
  blockCache: field(8, BOOL, false),
  ttl: field(9, I32, TTL_FOREVER),
});

const FAMILY_SPEC = decoded(DESCRIPTOR, (family): FamilySpec => ({
  name: family.name.split(':', 1)[0]!,
  VERSIONS: family.versions,
  COMPRESSION: family.compression,
  IN_MEMORY: family.inMemory,
  BLOOMFILTER: family.bloomFilter,
  BLOCKCACHE: family.blockCache,
  TTL: family.ttl > 0 ? family.ttl : TTL_FOREVER,
}));

const FAMILY = encoded(DESCRIPTOR, ({ name, attributes }: FamilySchema) => ({
  name: `${name}:`,
  versions: Number(attributes['VERSIONS']),
  compression: attributes['COMPRESSION']?.toUpperCase(),
  inMemory: attributes['IN_MEMORY']?.toLowerCase() === 'true',
  bloomFilter: attributes['BLOOMFILTER']?.toUpperCase(),
  bloomVectorSize: 0,
  bloomHashes: 0,
  blockCache: attributes['BLOCKCACHE']?.toLowerCase() === 'true',
  ttl: Number(attributes['TTL']),
}));

const REGION = encoded(
  struct('TRegionInfo', {
    startKey: field(1, BINARY),
    endKey: field(2, BINARY),
    regionId: field(3, I64),
    name: field(4, BINARY),
    version: field(5, BYTE),
    host: field(6, TEXT),
    port: field(7, I32),
  }),
  (location: Location) => ({ ...location, version: 1 }),
);

/** The argument may name a region. The portable API compacts whole tables. */
const compact = (major: boolean): Method =>
  command({ table }, (args, { connection }) =>
    connection.admin.compact(args.table.split(',', 1)[0]!, { major }),
  );

const ALREADY_EXISTS_ID = 3;
const COMMA = 0x2c;

export const V1_ADMIN: Methods = {
  createTable: command(
    { table, families: field(2, list(FAMILY_SPEC)) },
    ({ table: name, families }, { connection }) => connection.admin.createTable({ name, families }),
    { ...ILLEGAL_ARGUMENT, TableExistsException: ALREADY_EXISTS_ID },
  ),
  deleteTable: command({ table }, (args, { connection }) => connection.admin.dropTable(args.table)),
  enableTable: command({ table }, (args, { connection }) =>
    connection.admin.enableTable(args.table),
  ),
  disableTable: command({ table }, (args, { connection }) =>
    connection.admin.disableTable(args.table),
  ),
  isTableEnabled: query({ table }, BOOL, (args, { connection }) =>
    connection.admin.isEnabled(args.table),
  ),
  compact: compact(false),
  majorCompact: compact(true),
  getTableNames: query({}, list(TEXT), (_, { connection }) => connection.admin.listTables()),
  getTableNamesWithIsTableEnabled: query({}, map(TEXT, BOOL), async (_, { connection }) => {
    const { admin } = connection;
    const entryOf = async (name: string): Promise<[string, boolean]> => [
      name,
      await admin.isEnabled(name),
    ];
    return mapExistingTables(await admin.listTables(), entryOf);
  }),
  getColumnDescriptors: query({ table }, map(TEXT, FAMILY), async (args, { connection }) => {
    const { families } = asSentByHBase(await connection.admin.describeTable(args.table));
    return families.map((family) => [`${family.name}:`, family] as const);
  }),
  getTableRegions: query({ table }, list(REGION), (args, context) =>
    locateRegions(context, args.table).catch((error: unknown) => {
      if (error instanceof TableNotFoundException) return [];
      throw error;
    }),
  ),
  getRegionInfo: query({ key: field(1, BINARY) }, REGION, ({ key }, context) => {
    const [first, last] = [key.indexOf(COMMA), key.lastIndexOf(COMMA)];
    if (first === last) {
      throw new IllegalArgumentException('getRegionInfo takes a key of hbase:meta: table,row,id');
    }
    return locateRow(context, key.toString('utf8', 0, first), key.subarray(first + 1, last));
  }),
  getThriftServerType: query({}, I32, () => 1),
  getClusterId: query({}, TEXT, (_, context) => readClusterId(context)),
};
