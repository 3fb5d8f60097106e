/** What a fuzz target is, and what the targets share. */
import { readFileSync, readdirSync } from 'node:fs';
import path from 'node:path';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { StoreException, type FileSystem } from '../../../src/io/index.ts';

export interface FuzzTarget {
  /** Valid inputs to start from. */
  seeds(): Promise<Uint8Array[]>;
  /** Feeds one input to the parser. Rejects if the parser fails with anything but its own errors. */
  run(input: Buffer): Promise<void>;
  close?(): Promise<void>;
}

/** A fixed time, so that region names and TSOs are the same in every run. */
export const NOW_MS = 1_796_038_937_583;

/** Runs `work`. A typed refusal is an allowed outcome; any other error is thrown on. */
export async function unlessRefused<T>(work: () => T | Promise<T>): Promise<T | null> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof StoreException) return null;
    throw error;
  }
}

/** Returns the files of a folder of test/support/golden whose names end so. */
export function goldenFiles(folder: string, ending: string): Buffer[] {
  const dir = path.resolve('test/support/golden', folder);
  const names = readdirSync(dir).filter((name) => name.endsWith(ending));
  return names.sort().map((name) => readFileSync(path.join(dir, name)));
}

export async function writeFile(fs: FileSystem, file: string, bytes: Uint8Array): Promise<void> {
  await fs.ensureFolder(path.posix.dirname(file));
  const handle = await fs.open(file, 'write');
  await handle.truncate(0);
  await handle.write(bytes, 0);
  await handle.close();
}

/** Creates the table `fx` of the recorded conversations, with versions and markers in it. */
export async function createTable(store: StoreConnection): Promise<void> {
  await store.admin.createTable({
    name: 'fx',
    families: [{ name: 'f', VERSIONS: 3 }],
    SPLITS: ['m'],
  });
  const table = store.table('fx');
  for (const row of ['a', 'r1', 'r2', 'z']) {
    await table.put(row, { 'f:a': 'old', 'f:b': row, 'f:n': 1n }, { ts: 5 });
    await table.put(row, { 'f:a': 'new' });
  }
  await table.delete('r2');
}
