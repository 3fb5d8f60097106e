/** Stops work at a chosen place, so that something else can happen just then. */
import { restoreBackup } from '../../src/tools/backup/index.ts';
import { LATEST, TYPE_PUT } from '../../src/base/cell/index.ts';
import { openEmbedded } from '../../src/embedded/index.ts';
import type { StoreConnection } from '../../src/embedded/index.ts';
import { HFileWriter } from '../../src/storage/hfile/index.ts';
import type { SimEnv } from '../../src/io/index.ts';
import { viewOf } from './hfile.ts';
import { SMALL, contentOf } from './transactions.ts';

export const STAGED = { transactions: { txn_spill_bytes: 0 } };
export const INCREMENTAL = { incremental: true };
export const X = { label: 'x' };

/** The next call of a method, of those whose first argument fits, waits until `go`. */
export function hold<T extends object>(
  owner: T,
  name: keyof T,
  fits: (first: unknown) => boolean = () => true,
): { readonly reached: Promise<void>; readonly go: () => void } {
  const real = owner[name] as (...args: unknown[]) => Promise<unknown>;
  const { promise: held, resolve: go } = Promise.withResolvers<void>();
  const reached = new Promise<void>((resolve) => {
    Reflect.set(owner, name, (...args: unknown[]) => {
      if (!fits(args[0])) return real.apply(owner, args);
      Reflect.set(owner, name, real);
      resolve();
      return held.then(() => real.apply(owner, args));
    });
  });
  return { reached, go };
}

/** For two seconds no edit gets into the manifest. */
export function stallManifest({ engine: { manifest, env } }: StoreConnection): void {
  const commit = manifest.commit.bind(manifest);
  const until = env.timers.sleep(2000);
  manifest.commit = (edits, options) =>
    edits.length === 0 ? commit(edits, options) : until.then(() => commit(edits, options));
}

/** Transaction X, which puts `v` into row `r`. */
export async function prepare(
  { transactions }: StoreConnection,
  { table = 't', column = 'f:q', isSnapshot = false } = {},
): Promise<void> {
  await transactions.begin(isSnapshot ? { ...X, isolation: 'snapshot' } : X);
  await transactions.load(X, 0, [{ put: 'r', values: { [column]: 'v' } }], { table });
  await transactions.prepare(X);
}

export async function restored(env: SimEnv, table = 't'): Promise<string[]> {
  await restoreBackup(env, '/backups', '/restored');
  await using store = await openEmbedded('/restored', { ...SMALL, env });
  return await contentOf(store, table);
}

export async function writeToLoad(env: SimEnv, rows: readonly string[]): Promise<void> {
  await env.fs.ensureFolder('/in/f');
  const writer = await HFileWriter.create(env.fs, '/in/f/one', { createdMs: 1 });
  const cell = { family: 'f', qualifier: 'q', timestamp: LATEST, type: TYPE_PUT, value: 'loaded' };
  for (const row of rows) writer.append(viewOf({ ...cell, row, write: 0n, tags: '' }));
  await writer.finish();
}

export function truncateFirstRegion({ engine: server }: StoreConnection): Promise<void> {
  const table = server.catalog.get('t');
  return server.regionChanges.truncate(table, table.regions[0]!);
}
