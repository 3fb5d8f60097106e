/** The Cellar server of a Flink test, and the SQL that declares tables. */
import { connect } from '../../../src/client/index.ts';
import type { RemoteConnection } from '../../../src/client/index.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import type { TableSpec } from '../../../src/base/model/index.ts';
import { scratchFolder, serve } from '../../support/processes.ts';

/** Starts a server with these tables, in a process that ends with the test. */
export async function serveTables(...tables: TableSpec[]) {
  const data = scratchFolder();
  const store = await openEmbedded(data);
  for (const table of tables) await store.admin.createTable(table);
  await store.close();
  return serveFolder(data);
}

/** Serves a store. `restart` sends SIGKILL, and the server comes back on its port. */
export async function serveFolder(data: string, ...flags: string[]) {
  const server = await serve(data, ...flags);
  const url = `cellar://${server.address}`;
  const connected = async <T>(work: (connection: RemoteConnection) => Promise<T>): Promise<T> => {
    const connection = await connect(server.url);
    return work(connection).finally(() => connection.close());
  };
  return {
    url,
    data,
    address: server.address,
    restart: server.restart,
    connected,
    rows: (table: string) =>
      connected((connection) => Array.fromAsync(connection.table(table).scan())),
    /** Returns the CREATE TABLE of the table with this name, unless `table-name` gives another. */
    declare(name: string, columns: string, options: Record<string, string> = {}): string {
      const all = { connector: 'cellar', url, 'table-name': name, ...options };
      const list = Object.entries(all).map(([key, value]) => `'${key}' = '${value}'`);
      return `CREATE TABLE ${name} (${columns}) WITH (${list.join(', ')})`;
    },
  };
}

/** Returns the CREATE TABLE of `numbers (n)`, which counts from 1 at 100 rows a second. */
export function numbers(count: number): string {
  return `CREATE TABLE numbers (n BIGINT) WITH ('connector' = 'datagen', 'rows-per-second' = '100',
    'fields.n.kind' = 'sequence', 'fields.n.start' = '1', 'fields.n.end' = '${count}')`;
}
