/** The routes that describe tables: their schemas, regions, store files and history. */
import { mapExistingTables } from '../../../base/model/existing_tables.ts';
import { readSavedTypes } from '../../../base/model/index.ts';
import type { FileDescription, RegionDescription } from '../../../base/model/index.ts';
import { unpackToJson } from '../../../records/index.ts';
import { given } from './answers.ts';
import { keyTextOf } from './byte_text.ts';
import type { ByteText } from './byte_text.ts';
import type { ApiDependencies } from './dependencies.ts';
import { tableNameOf, textOf } from './request.ts';
import type { Router } from '../router.ts';
import type { FileJson, HistoryJson, RegionJson } from './shapes.ts';

export function addTableRoutes(router: Router, deps: ApiDependencies): void {
  const { admin, transactions } = deps.connection;
  const { serverId } = transactions;
  router.addJson('GET /api/tables', async (query) => {
    const names = await admin.listTables(
      given({ namespace: textOf(query, 'namespace'), pattern: textOf(query, 'pattern') }),
    );
    const described = await mapExistingTables(names, (name) => admin.describeTable(name));
    const tables = described.map(({ name, enabled, families, splits }) => ({
      name,
      enabled,
      families: families.map((family) => family.name),
      regions: splits.length,
    }));
    return { tables, server_id: serverId };
  });
  router.addJson('GET /api/tables/:table', async (_query, request) => {
    const { splits, ...schema } = await admin.describeTable(tableNameOf(request));
    const startKeys = splits.map((key) => Buffer.from(key).toString('base64'));
    const { defaults, fields } = readSavedTypes(schema);
    const packed = [...defaults].filter(([name]) => fields.get(name) === 'msgpack');
    const json = Object.fromEntries(packed.map(([name, bytes]) => [name, unpackToJson(bytes)]));
    return { ...schema, start_keys: startKeys, packed_defaults: json, server_id: serverId };
  });
  addStorageRoutes(router, deps);
}

function addStorageRoutes(router: Router, { connection }: ApiDependencies): void {
  const add = (path: string, describe: (table: string, text: ByteText) => Promise<object>): void =>
    router.addJson(`GET /api/tables/:table/${path}`, async (query, request) => {
      const table = await connection.admin.describeTable(tableNameOf(request));
      return describe(table.name, keyTextOf(query, readSavedTypes(table).key));
    });
  add('regions', async (table, text) => ({
    regions: (await connection.regions(table)).map((region) => regionJson(region, text)),
  }));
  add('files', async (table, text) => ({
    files: (await connection.files(table)).map((file) => fileJson(file, text)),
  }));
  add('history', async (table): Promise<HistoryJson> => {
    const { history } = connection.status();
    const { oldestReadableTso } = history.tables.find((one) => one.table === table) ?? history;
    return {
      created_tso: String(connection.service.catalog.get(table).createdTso),
      oldest_readable_tso: String(oldestReadableTso),
      now_ms: connection.service.env.clock.nowMs(),
    };
  });
}

function regionJson(region: RegionDescription, text: ByteText): RegionJson {
  return {
    encoded_name: region.encodedName,
    start_key: text.write(region.startKey),
    end_key: text.write(region.endKey),
    store_files: region.storeFiles,
    store_file_bytes: region.storeFileBytes,
    store_file_cells: region.storeFileCells,
    history_bytes: region.historyBytes,
    memstore_cells: region.memstoreCells,
    memstore_heap_bytes: region.memstoreHeapBytes,
    read_requests: region.readRequests,
    write_requests: region.writeRequests,
  };
}

function fileJson(file: FileDescription, text: ByteText): FileJson {
  const { region, family, path, kind, cells, level, firstRow, lastRow, dropTso } = file;
  return {
    region,
    family,
    path,
    kind,
    size_bytes: file.sizeBytes,
    cells,
    level,
    first_row: firstRow === null ? null : text.write(firstRow),
    last_row: lastRow === null ? null : text.write(lastRow),
    min_timestamp: String(file.minTimestamp),
    max_timestamp: String(file.maxTimestamp),
    min_commit_tso: String(file.minTso),
    max_commit_tso: String(file.maxTso),
    drop_tso: dropTso === null ? null : String(dropTso),
  };
}
