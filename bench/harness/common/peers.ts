/** Finds the repository and loads the peers, which `npm run bench -- peers` installs in `bench/peers`. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';

/** The repository's root. */
export const ROOT: string = path.resolve(import.meta.dirname, '../../..');

const PEERS = path.join(ROOT, 'bench', 'peers');
const requirePeer = createRequire(path.join(PEERS, 'package.json'));

/** Returns the version of the package in a folder. */
export function readVersion(folder: string): string {
  const text = readFileSync(path.join(folder, 'package.json'), 'utf8');
  return (JSON.parse(text) as { version: string }).version;
}

/** Returns the version of the Cellar that is measured. */
export const cellarVersion = (): string => readVersion(ROOT);

/** Returns a peer's module, typed as the part that the caller uses. Throws if it is not installed. */
export function loadPeer<T>(name: string): T {
  return requirePeer(name) as T;
}

/** Returns whether a peer is installed. */
export const hasPeer = (name: string): boolean =>
  existsSync(path.join(PEERS, 'node_modules', name));

/** Returns the installed version of a peer. Throws if it is not installed. */
export function peerVersion(name: string): string {
  try {
    return readVersion(path.join(PEERS, 'node_modules', name));
  } catch (cause) {
    throw new Error(`cannot find the peer ${name}: run npm run bench -- peers`, { cause });
  }
}
