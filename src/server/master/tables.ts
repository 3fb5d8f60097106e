/** MasterService's methods on tables: descriptors, states, and the procedures that change them. */
import {
  DoNotRetryIOException,
  IllegalArgumentException,
  NoSuchColumnFamilyException,
  TableNotDisabledException,
  alterSchema,
  checkHasFamily,
  coprocessorsOf,
  parseTableName,
  withModifiedFamily,
} from '../../base/model/index.ts';
import type { FamilySchema, TableSchema } from '../../base/model/index.ts';
import {
  changeOf,
  familyChangeOf,
  familySpecOf,
  asSentByHBase,
} from '../../base/model/descriptors/changes.ts';
import type { Decoded, Encodable } from '../../protocol/hbase/admin/schema.ts';
import {
  decodeFamily,
  decodeTable,
  decodeTableName,
  encodeTable,
  encodeTableName,
  encodeTableState,
  latin1,
} from '../../protocol/hbase/index.ts';
import { META_TABLE } from '../meta/index.ts';
import { namePattern } from '../meta/regex.ts';
import { checkTrackers, trackerChange } from './file_tracker.ts';
import { checkNewTable, isSystemTable, refuseSystemTable } from './master.ts';
import type { Master } from './master.ts';
import { specOf } from './schema.ts';
import { nested } from './service.ts';
import type { AdminHandlers } from './service.ts';

export function tableHandlers(master: Master): AdminHandlers {
  return {
    ...readers(master),
    ...changers(master),
    ...familyChangers(master),
    ...trackerChangers(master),
  };
}

function readers(master: Master): AdminHandlers {
  const { catalog } = master.engine;
  return {
    GetSchemaAlterStatus: (request) => {
      const { enabled, regions } = master.table(tableNameOf(request));
      const total = enabled ? regions.length : 0;
      return { pending: 0, total };
    },
    GetTableDescriptors: (request, { peer }) => {
      const names = request.names.map(nested).map(decodeTableName);
      const schemas =
        names.length > 0
          ? names.flatMap((name) => schemasOf(master).filter((schema) => schema.name === name))
          : selectTables(master, request);
      return descriptorsMessage(schemas, peer.isCellar);
    },
    GetTableNames: (request) => namesMessage(selectTables(master, request)),
    ListTableDescriptorsByState: ({ value = true }, { peer }) =>
      descriptorsMessage(inState(master, value), peer.isCellar),
    ListTableNamesByState: ({ value = true }) => namesMessage(inState(master, value)),
    ListTableDescriptorsByNamespace: ({ value = '' }, { peer }) =>
      descriptorsMessage(inNamespace(master, value), peer.isCellar),
    ListTableNamesByNamespace: ({ value = '' }) => namesMessage(inNamespace(master, value)),
    GetTableState: (request) => {
      const name = tableNameOf(request);
      const enabled = isSystemTable(name) ? true : master.table(name).enabled;
      return { value: encodeTableState(enabled) };
    },
    getLastMajorCompactionTimestamp: (request) => {
      const table = catalog.find(tableNameOf(request));
      const stamps = (table?.regions ?? []).map((region) => master.majorCompactionMs(region));
      const oldest = stamps.length === 0 ? 0 : Math.min(...stamps);
      return { value: oldest };
    },
  };
}

function changers(master: Master): AdminHandlers {
  const { schema, background } = master.engine;
  return {
    CreateTable: (request, call) =>
      master.procedure({ request, call, kind: 'CreateTableProcedure' }, async () => {
        const table = decodeTable(nested(request.schema));
        checkNewTable(table.name);
        master.checkNamespace(parseTableName(table.name).namespace);
        checkTrackers(null, table);
        await schema.createTable(specOf(table, splitKeysOf(request.splitKeys), call.peer.isCellar));
        warnOfCoprocessors(master, table);
      }),
    DeleteTable: (request, call) =>
      master.procedure({ request, call, kind: 'DeleteTableProcedure' }, async () => {
        const name = tableNameOf(request);
        refuseSystemTable(name, 'delete');
        checkDisabled(master, name);
        await schema.dropTable(name);
      }),
    truncateTable: (request, call) =>
      master.procedure({ request, call, kind: 'TruncateTableProcedure' }, async () => {
        const name = tableNameOf(request);
        refuseSystemTable(name, 'truncate');
        checkDisabled(master, name);
        const preserveSplits = request.preserveSplits ?? false;
        await schema.truncateTable(name, { preserveSplits, mustBeDisabled: true });
      }),
    EnableTable: (request, call) => {
      const name = tableNameOf(request);
      refuseSystemTable(name, 'enable');
      const { name: known } = master.table(name);
      const kind = 'EnableTableProcedure';
      return master.procedure({ request, call, kind, failsLater: true }, () =>
        schema.setEnabled(known, true),
      );
    },
    DisableTable: (request, call) =>
      master.procedure({ request, call, kind: 'DisableTableProcedure' }, async () => {
        const name = tableNameOf(request);
        refuseSystemTable(name, 'disable');
        await schema.setEnabled(master.table(name).name, false);
      }),
    ModifyTable: (request, call) =>
      master.procedure({ request, call, kind: 'ModifyTableProcedure' }, async () => {
        const name = tableNameOf(request);
        refuseSystemTable(name, 'modify');
        master.table(name);
        const next = decodeTable(nested(request.schema));
        // Check first: as a list of changes, this would fail with InvalidFamilyOperationException.
        checkHasFamily(next);
        await schema.redescribe(name, (old) => {
          const change = changeOf(old, next, call.peer.isCellar);
          return checked(
            master,
            old,
            alterSchema(old, change, master.engine.settings.tableDefaults),
          );
        });
        warnOfCoprocessors(master, next);
      }),
    FlushTable: (request, call) =>
      master.procedure({ request, call, kind: 'FlushTableProcedure' }, async () => {
        const name = tableNameOf(request);
        if (isSystemTable(name)) return;
        const table = master.table(name);
        for (const family of request.families) table.familyIndex(latin1(family));
        await background.flushTableOnly(master.engine.catalog.enabled(name));
      }),
  };
}

function familyOf(request: Decoded<'ModifyTable'>): FamilySchema {
  const family = nested(request.schema);
  if (family === null) throw new DoNotRetryIOException('the request has no column family');
  return decodeFamily(family);
}

function familyChangers(master: Master): AdminHandlers {
  const { schema } = master.engine;
  return {
    AddColumn: (request, call) =>
      master.procedure({ request, call, kind: 'ModifyTableProcedure' }, async () => {
        const table = changeable(master, request);
        const family = familyOf(request);
        checkTrackers(null, { ...table.schema, families: [family] });
        await schema.addFamily(table.name, familySpecOf(family));
      }),
    ModifyColumn: (request, call) =>
      master.procedure({ request, call, kind: 'ModifyTableProcedure' }, async () => {
        const table = changeable(master, request);
        const family = familyOf(request);
        await schema.redescribe(table.name, (now) => {
          const old = now.families.find(({ name }) => name === family.name);
          const change = familyChangeOf(old ?? null, family);
          const { tableDefaults } = master.engine.settings;
          return checked(master, now, withModifiedFamily(now, change, tableDefaults));
        });
      }),
    DeleteColumn: (request, call) =>
      master.procedure({ request, call, kind: 'ModifyTableProcedure' }, async () => {
        const table = changeable(master, request);
        await schema.dropFamily(table.name, request.family ?? '');
      }),
  };
}

function trackerChangers(master: Master): AdminHandlers {
  const { schema } = master.engine;
  return {
    ModifyTableStoreFileTracker: (request, call) => {
      const kind = 'ModifyTableStoreFileTrackerProcedure';
      return master.procedure({ request, call, kind }, async () => {
        const table = master.engine.catalog.enabled(changeable(master, request).name);
        const change = trackerChange(table.schema, null, request.tracker ?? '');
        if (change !== null) await schema.alterTable({ name: table.name, METADATA: change });
      });
    },
    ModifyColumnStoreFileTracker: (request, call) => {
      const kind = 'ModifyColumnFamilyStoreFileTrackerProcedure';
      return master.procedure({ request, call, kind }, async () => {
        const table = master.engine.catalog.enabled(changeable(master, request).name);
        const name = request.family ?? '';
        const family = table.schema.families.find((one) => one.name === name);
        if (family === undefined) {
          throw new NoSuchColumnFamilyException(`${name} does not exist for table ${table.name}`);
        }
        const change = trackerChange(table.schema, family, request.tracker ?? '');
        if (change !== null) await schema.modifyFamily(table.name, { name, CONFIGURATION: change });
      });
    },
  };
}

type TableRequest = Pick<Decoded<'Named'>, 'name'>;

const tableNameOf = ({ name }: TableRequest): string => decodeTableName(nested(name));

function changeable(master: Master, request: TableRequest): { name: string; schema: TableSchema } {
  const name = tableNameOf(request);
  refuseSystemTable(name, 'modify');
  return master.table(name);
}

/** Throws TableNotFoundException, or TableNotDisabledException with HBase's message. */
function checkDisabled(master: Master, name: string): void {
  if (!master.table(name).enabled) return;
  throw new TableNotDisabledException(`Not DISABLED; tableName=${name}, state=ENABLED`);
}

/** Returns `next`, having checked that it may replace `old`. */
function checked(master: Master, old: TableSchema, next: TableSchema): TableSchema {
  checkTrackers({ schema: old, enabled: master.table(old.name).enabled }, next);
  return next;
}

/** Returns copies of the start keys of all regions but the first. Throws for an empty key. */
function splitKeysOf(keys: readonly Uint8Array[]): Uint8Array[] {
  if (keys.some((key) => key.length === 0)) {
    throw new IllegalArgumentException('Split keys must not be empty');
  }
  return keys.map((key) => Uint8Array.from(key));
}

function namesMessage(schemas: readonly TableSchema[]): Encodable<'Names'> {
  return { names: schemas.map(({ name }) => encodeTableName(name)) };
}

function descriptorsMessage(
  schemas: readonly TableSchema[],
  isForCellar?: boolean,
): Encodable<'Descriptors'> {
  return { schemas: schemas.map((schema) => encodeTable(asSentByHBase(schema, isForCellar))) };
}

/** Returns the descriptors of all tables, system tables included, sorted by namespace and name. */
export function schemasOf(master: Master): TableSchema[] {
  const user = master.engine.catalog.userTables().map(({ schema }) => schema);
  return [...user, ...master.cluster.system.schemas].sort((a, b) => compareNames(a.name, b.name));
}

function compareNames(one: string, other: string): number {
  const a = parseTableName(one);
  const b = parseTableName(other);
  if (a.namespace !== b.namespace) return a.namespace < b.namespace ? -1 : 1;
  return a.qualifier < b.qualifier ? -1 : 1;
}

function inNamespace(master: Master, namespace: string): TableSchema[] {
  master.checkNamespace(namespace);
  return schemasOf(master).filter(({ name }) => parseTableName(name).namespace === namespace);
}

function inState(master: Master, wanted: boolean): TableSchema[] {
  return schemasOf(master).filter(
    ({ name }) => !name.startsWith('hbase:') && master.table(name).enabled === wanted,
  );
}

function selectTables(master: Master, request: Decoded<'GetNames'>): TableSchema[] {
  const { regex = null, includeSystem = false, namespace = '' } = request;
  const matches = regex === null ? (): boolean => true : namePattern(regex);
  const schemas = namespace === '' ? schemasOf(master) : inNamespace(master, namespace);
  return schemas.filter(({ name }) => {
    const isDefault = !name.includes(':');
    if (!includeSystem && (name === META_TABLE || name.startsWith('hbase:'))) return false;
    return matches(name) || (isDefault && matches(`default:${name}`));
  });
}

/** The coprocessors that the server implements itself (rpc/client_service/endpoints.ts). */
const BUILT_IN = /\.coprocessor\.(MultiRowMutationEndpoint|AggregateImplementation)(\||$)/;

/** Logs each coprocessor that will not run. Otherwise a test could pass unnoticed without it. */
function warnOfCoprocessors({ engine }: Master, table: TableSchema): void {
  for (const coprocessor of coprocessorsOf(table)) {
    if (BUILT_IN.test(coprocessor)) continue;
    engine.logger.warn(
      { table: table.name, coprocessor },
      'the table names a coprocessor, which will not run',
    );
  }
}
