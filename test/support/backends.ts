/**
 * The backends of the portable API. Apache HBase takes part when CELLAR_HBASE has its URL; tests
 * use tables of their own there and drop them.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { connect } from '../../src/client/index.ts';
import { open, openShared, startServer } from '../../src/index.ts';
import type { PortableConnection, SharedOptions } from '../../src/index.ts';
import { EAGER } from './local_reads.ts';

export interface Opened {
  readonly db: PortableConnection;
  readonly close: () => Promise<void>;
}

export interface Backend {
  readonly name: string;
  /** It has only what HBase's protocol gives. */
  readonly isNative: boolean;
  readonly open: () => Promise<Opened>;
}

async function served(scheme: string, native: boolean): Promise<Opened> {
  const server = await startServer();
  const db = await connect(`${scheme}://${server.addresses.rpc}`, { native });
  return { db, close: () => db.close().then(() => server.close()) };
}

/** Returns the holder of a new folder, or the caller after it. */
async function shared(role: 0 | 1, options?: SharedOptions): Promise<Opened> {
  const folder = mkdtempSync(`${tmpdir()}/cellar-shared-`);
  const callers = [await openShared(folder), await openShared(folder, options)];
  const close = async () => {
    for (const db of callers.toReversed()) await db.close();
    rmSync(folder, { recursive: true });
  };
  return { db: callers[role]!, close };
}

const own = (db: PortableConnection): Opened => ({ db, close: () => db.close() });

export const HBASE_URL = process.env['CELLAR_HBASE'];

export const BACKENDS: readonly Backend[] = [
  { name: 'embedded', isNative: false, open: async () => own(await open()) },
  { name: 'Cellar server', isNative: false, open: () => served('hbase+rpc', false) },
  { name: 'Cellar server, native', isNative: true, open: () => served('hbase+zk', true) },
  { name: 'shared, holder', isNative: false, open: () => shared(0) },
  { name: 'shared, second caller', isNative: false, open: () => shared(1) },
  { name: 'shared, local reads', isNative: false, open: () => shared(1, EAGER) },
  ...(HBASE_URL === undefined
    ? []
    : [{ name: 'Apache HBase', isNative: true, open: async () => own(await connect(HBASE_URL)) }]),
];

export const uniqueName = (): string => `client_${randomBytes(4).toString('hex')}`;

/** Drops the tables, snapshots and namespace whose names begin with `prefix`. */
export async function dropAll({ admin }: PortableConnection, prefix: string): Promise<void> {
  const pattern = `${prefix}.*`;
  for (const { name } of await admin.listSnapshots({ pattern })) await admin.deleteSnapshot(name);
  for (const table of await admin.listTables({ pattern })) {
    if (await admin.isEnabled(table)) await admin.disableTable(table);
    await admin.dropTable(table);
  }
  if ((await admin.listNamespaces()).includes(prefix)) await admin.dropNamespace(prefix);
}
