/** A store and a cluster: Apache HBase if CELLAR_HBASE has its URL, else a Cellar server. */
import { randomBytes } from 'node:crypto';
import { connect } from '../../src/client/index.ts';
import { openEmbedded } from '../../src/embedded/index.ts';
import { memoryEnv } from '../../src/io/index.ts';
import type { PortableTable, ScanOptions } from '../../src/base/model/index.ts';
import { startServer } from '../../src/server/index.ts';
import { HBASE_URL, dropAll } from './backends.ts';

export const TIMEOUT = { timeout: HBASE_URL === undefined ? 60_000 : 600_000 };
export const uniqueName = (): string => `push_${randomBytes(4).toString('hex')}`;

export async function sides() {
  const server = HBASE_URL === undefined ? await startServer() : null;
  const url = HBASE_URL ?? `hbase+rpc://${server!.addresses.rpc}`;
  const cluster = await connect(url, { native: true });
  const env = memoryEnv();
  const openStore = () => openEmbedded('store', { env, logSegmentBytes: 65_536 });
  const both = {
    url,
    cluster,
    env,
    /** The name of a table, and the prefix of any others. */
    name: uniqueName(),
    store: await openStore(),
    async reopen(whileClosed?: () => Promise<void>) {
      await both.store.close();
      await whileClosed?.();
      both.store = await openStore();
    },
    async [Symbol.asyncDispose]() {
      await both.store.close();
      if (server === null) await dropAll(cluster, both.name);
      await cluster.close();
      await server?.close();
    },
  };
  return both;
}

/** Returns every version as text. */
export async function dump(table: Pick<PortableTable, 'scan'>, options: ScanOptions = {}) {
  const rows = await table.scan({ versions: Infinity, ...options }).toArray();
  return rows.flatMap(({ cells }) =>
    cells.map(({ row, family, qualifier, ts, type, value }) =>
      [row, family, qualifier, ts, type, value]
        .map((part) => (part instanceof Uint8Array ? Buffer.from(part).toString('latin1') : part))
        .join('/'),
    ),
  );
}

export async function fill(table: PortableTable, rows: number, bytes = 10): Promise<void> {
  const values = { 'f:a': 'x'.repeat(bytes) };
  const puts = Array.from({ length: rows }, (_, i) => ({ put: `r${i}`, values }));
  await table.batch(puts, { throwOnError: true });
}

/** Makes the `i`th of a mix of writes over 50 rows of family `f`. */
export function mixedWrite(table: PortableTable, i: number): Promise<unknown> {
  const row = `r${(i * 7) % 50}`;
  if (i % 11 === 0) return table.delete(row);
  if (i % 13 === 0) return table.delete(row, { columns: ['f:a'] });
  if (i % 3 === 0) return table.increment(row, { 'f:n': 1 });
  return table.put(row, { 'f:a': `v${i}` });
}
