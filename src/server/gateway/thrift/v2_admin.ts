/** The administration of Thrift 2 (HBase: thrift2.ThriftHBaseServiceHandler). */
import { mapKeyOf } from '../../../base/cell/index.ts';
import {
  changeOf,
  familyChangeOf,
  familySpecOf,
  omittedEntryFamilies,
} from '../../../base/model/descriptors/changes.ts';
import { mapExistingTables } from '../../../base/model/existing_tables.ts';
import {
  DoNotRetryIOException,
  TableNotDisabledException,
  isOnHBase,
} from '../../../base/model/index.ts';
import type { PortableAdmin, TableDescription } from '../../../base/model/index.ts';
import { BINARY, BOOL, I32, I64, TEXT, encoded, field, list, optional, struct } from './codecs.ts';
import type { Codec, Fields, FieldsIn } from './codecs.ts';
import { locateRegions, locateRow, readClusterId } from './locations.ts';
import type { Location } from './locations.ts';
import { command, query } from './method.ts';
import type { Method, Methods } from './method.ts';
import { FAMILY, NAMESPACE, TABLE, TABLE_NAME } from './v2_descriptors.ts';
import type { Namespace } from './v2_descriptors.ts';

const SERVER_NAME = struct('TServerName', {
  host: field(1, TEXT),
  port: field(2, I32),
  startCode: field(
    3,
    encoded(I64, (ms: number) => BigInt(ms)),
  ),
});
const REGION_INFO = struct('THRegionInfo', {
  regionId: field(1, I64),
  table: field(2, TEXT),
  startKey: field(3, BINARY),
  endKey: field(4, BINARY),
  isOffline: field(5, BOOL),
  isSplit: field(6, BOOL),
  replicaId: field(7, I32),
});
const LOCATION = encoded(
  struct('THRegionLocation', { server: field(1, SERVER_NAME), region: field(2, REGION_INFO) }),
  (location: Location) => ({
    server: location,
    region: { ...location, isOffline: false, isSplit: false, replicaId: 0 },
  }),
);

const ask = <F extends Fields, Out>(
  fields: F,
  result: Codec<unknown, Out>,
  run: (admin: PortableAdmin, args: FieldsIn<F>) => Promise<NoInfer<Out>>,
): Method => query(fields, result, (args, { connection }) => run(connection.admin, args));

const change = <F extends Fields>(
  fields: F,
  run: (admin: PortableAdmin, args: FieldsIn<F>) => Promise<void>,
): Method => command(fields, (args, { connection }) => run(connection.admin, args));

/** Throws NamespaceNotFoundException. */
async function listNamespace(admin: PortableAdmin, namespace: string): Promise<string[]> {
  await admin.describeNamespace(namespace);
  return admin.listTables({ namespace });
}

const listMatching = (admin: PortableAdmin, pattern: string | undefined): Promise<string[]> =>
  admin.listTables(pattern === undefined ? {} : { pattern });

/** Leaves out tables that do not exist, and the store's own, which `tableExists` hides. */
async function describeAll(admin: PortableAdmin, names: string[]): Promise<TableDescription[]> {
  const found = await mapExistingTables(new Set(names), async (name) =>
    (await admin.tableExists(name)) ? [await admin.describeTable(name)] : [],
  );
  return found.flat();
}

const readNamespace = async (admin: PortableAdmin, name: string): Promise<Namespace> => ({
  name,
  configuration: await admin.describeNamespace(name),
});

/** Returns whether the table is enabled and has a region that starts at each key. */
async function isAvailable(
  admin: PortableAdmin,
  table: string,
  keys: Buffer[] = [],
): Promise<boolean> {
  if (!(await admin.tableExists(table))) return false;
  const { enabled, splits } = await admin.describeTable(table);
  const starts = new Set(splits.map(mapKeyOf));
  return enabled && keys.every((key) => starts.has(mapKeyOf(key)));
}

const slowLog = command({}, () =>
  Promise.reject(
    new DoNotRetryIOException("the slow log is not served over Thrift; use HBase's Admin or shell"),
  ),
);

const table = field(1, TABLE_NAME);
const name = field(1, TEXT);
const pattern = optional(1, TEXT);
const schema = field(1, TABLE);
const family = field(2, FAMILY);
const namespace = field(1, NAMESPACE);
const splitKeys = optional(2, list(BINARY));

export const V2_ADMIN: Methods = {
  getRegionLocation: query({ table: name, row: field(2, BINARY) }, LOCATION, (args, context) =>
    locateRow(context, args.table, args.row),
  ),
  getAllRegionLocations: query({ table: name }, list(LOCATION), (args, context) =>
    locateRegions(context, args.table),
  ),

  tableExists: ask({ table }, BOOL, (admin, args) => admin.tableExists(args.table)),
  isTableEnabled: ask({ table }, BOOL, (admin, args) => admin.isEnabled(args.table)),
  isTableDisabled: ask(
    { table },
    BOOL,
    async (admin, args) => !(await admin.isEnabled(args.table)),
  ),
  isTableAvailable: ask({ table }, BOOL, (admin, args) => isAvailable(admin, args.table)),
  isTableAvailableWithSplit: ask({ table, splitKeys }, BOOL, (admin, args) =>
    isAvailable(admin, args.table, args.splitKeys),
  ),
  getTableDescriptor: ask({ table }, TABLE, (admin, args) => admin.describeTable(args.table)),
  // As in HBase, no names means all tables.
  getTableDescriptors: ask(
    { names: field(1, list(TABLE_NAME)) },
    list(TABLE),
    async (admin, { names }) =>
      describeAll(admin, names.length > 0 ? names : await admin.listTables()),
  ),
  getTableDescriptorsByPattern: ask({ pattern }, list(TABLE), async (admin, args) =>
    describeAll(admin, await listMatching(admin, args.pattern)),
  ),
  getTableDescriptorsByNamespace: ask({ name }, list(TABLE), async (admin, args) =>
    describeAll(admin, await listNamespace(admin, args.name)),
  ),
  getTableNamesByPattern: ask({ pattern }, list(TABLE_NAME), (admin, args) =>
    listMatching(admin, args.pattern),
  ),
  getTableNamesByNamespace: ask({ name }, list(TABLE_NAME), (admin, args) =>
    listNamespace(admin, args.name),
  ),

  createTable: command({ schema, splitKeys }, (args, { connection }) =>
    connection.admin.createTable({
      name: args.schema.name,
      METADATA: args.schema.attributes,
      families: [
        ...args.schema.families.map(familySpecOf),
        ...(isOnHBase(connection) ? [] : omittedEntryFamilies(args.schema)),
      ],
      ...(args.splitKeys?.length ? { SPLITS: args.splitKeys } : {}),
    }),
  ),
  modifyTable: change({ schema }, async (admin, args) =>
    admin.alterTable(changeOf(await admin.describeTable(args.schema.name), args.schema)),
  ),
  deleteTable: change({ table }, (admin, args) => admin.dropTable(args.table)),
  enableTable: change({ table }, (admin, args) => admin.enableTable(args.table)),
  disableTable: change({ table }, (admin, args) => admin.disableTable(args.table)),
  truncateTable: change({ table, preserveSplits: field(2, BOOL) }, async (admin, args) => {
    // `Admin#truncateTable` would empty an enabled table, too.
    if (await admin.isEnabled(args.table)) {
      throw new TableNotDisabledException(`Table '${args.table}' must be disabled to be truncated`);
    }
    await admin.truncateTable(args.table, { preserveSplits: args.preserveSplits });
    if (!(await admin.isEnabled(args.table))) await admin.enableTable(args.table);
  }),
  addColumnFamily: change({ table, family }, (admin, args) =>
    admin.addFamily(args.table, familySpecOf(args.family)),
  ),
  deleteColumnFamily: change({ table, family: field(2, TEXT) }, (admin, args) =>
    admin.dropFamily(args.table, args.family),
  ),
  modifyColumnFamily: change({ table, family }, async (admin, args) => {
    const { families } = await admin.describeTable(args.table);
    const old = families.find((one) => one.name === args.family.name) ?? null;
    await admin.modifyFamily(args.table, familyChangeOf(old, args.family));
  }),

  createNamespace: change({ namespace }, (admin, args) =>
    admin.createNamespace(args.namespace.name, args.namespace.configuration),
  ),
  modifyNamespace: change({ namespace }, (admin, args) =>
    admin.alterNamespace(args.namespace.name, args.namespace.configuration),
  ),
  deleteNamespace: change({ name }, (admin, args) => admin.dropNamespace(args.name)),
  getNamespaceDescriptor: ask({ name }, NAMESPACE, (admin, args) =>
    readNamespace(admin, args.name),
  ),
  listNamespaces: ask({}, list(TEXT), (admin) => admin.listNamespaces()),
  listNamespaceDescriptors: ask({}, list(NAMESPACE), async (admin) =>
    Promise.all((await admin.listNamespaces()).map((one) => readNamespace(admin, one))),
  ),

  getSlowLogResponses: slowLog,
  clearSlowLogResponses: slowLog,
  getThriftServerType: query({}, I32, () => 2),
  getClusterId: query({}, TEXT, (_, context) => readClusterId(context)),
};
