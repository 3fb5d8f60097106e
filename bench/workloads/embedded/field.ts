/**
 * Gives each embedded store a process and a folder. A process is stopped (SIGSTOP) between its turns,
 * so that its flushes and compactions run on its own time and not on another store's.
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { ROOT, peerVersion } from '../../harness/common/peers.ts';
import type { Contestant, Field, Sample, Turn } from '../../harness/run/plan.ts';
import type { Request, Response } from './child.ts';
import { diskBytesOf, dropPageCache, fillPageCache, writtenBytesOf } from './folder.ts';
import { MEBIBYTE } from './store.ts';
import type { StoreOptions } from './store.ts';
import { PEER_PACKAGES } from './stores/index.ts';

/** The name under which another build of Cellar takes part. */
export const BASELINE = 'baseline';
const REQUEST_TIMEOUT_MS = 900_000;
const CAN_PAUSE = process.platform !== 'win32';

/** Returns the packages that a store needs. */
export const peersOf = (name: string): string[] =>
  PEER_PACKAGES.filter((peer) => peer.includes(name.split(':')[0]!));

/** Returns the named stores, with their data below `dir`. Throws if a peer is not installed. */
export function embeddedField(names: readonly string[], dir: string, baseline?: string): Field {
  const peers = PEER_PACKAGES.filter((peer) => names.flatMap(peersOf).includes(peer));
  return {
    names: baseline === undefined ? names : [...names, BASELINE],
    versions: Object.fromEntries(peers.map((name) => [name, peerVersion(name)])),
    async enter(name, layout) {
      const dist = name === BASELINE ? path.resolve(baseline!) : path.join(ROOT, 'dist');
      // The other build has the settings of the part's first Cellar.
      const kind =
        name === BASELINE ? (names.find((one) => one.startsWith('cellar')) ?? 'cellar') : name;
      const store = new StoreProcess(name, kind, { dir: mkdtempSync(`${dir}/`), layout, dist });
      await store.start(true);
      return store;
    },
    close: () => Promise.resolve(),
  };
}

const needsNewProcess = (turn: Turn): boolean =>
  turn.kind === 'first-reads' ||
  turn.kind === 'first-query' ||
  (turn.kind === 'session' && turn.session === 'first-put');

class StoreProcess implements Contestant {
  readonly name: string;
  readonly #kind: string;
  readonly #options: Omit<StoreOptions, 'create'>;
  readonly #kill = (): unknown => this.#child.kill('SIGKILL');
  #child!: ChildProcess;
  #exited!: Promise<unknown>;

  constructor(name: string, kind: string, options: Omit<StoreOptions, 'create'>) {
    this.#kind = kind;
    this.name = name;
    this.#options = options;
  }

  async start(create: boolean): Promise<void> {
    this.#child = fork(path.join(import.meta.dirname, 'child.ts'));
    this.#exited = once(this.#child, 'exit').catch(() => undefined);
    process.once('exit', this.#kill);
    try {
      await this.#request({ open: this.#kind, options: { ...this.#options, create } });
    } catch (error) {
      await this.#end();
      throw error;
    }
  }

  /** The files of a store that has waited long for its turn may have left the page cache. */
  prepare(): Promise<void> {
    return fillPageCache(this.#options.dir);
  }

  async take(turn: Turn): Promise<Sample> {
    const { dir } = this.#options;
    if (needsNewProcess(turn)) await this.#restart();
    let bytes = 0;
    if (turn.kind === 'disk') bytes = diskBytesOf(dir);
    else if (turn.kind === 'written') bytes = writtenBytesOf(this.#child.pid!);
    else if (turn.kind === 'restart') await this.#restart();
    else if (turn.kind === 'cold-restart') await this.#restart(true);
    else return (await this.#request({ turn })).sample!;
    return { value: bytes / MEBIBYTE, seconds: 0 };
  }

  async #restart(isCold = false): Promise<void> {
    await this.#request({ close: true });
    await this.#end();
    if (isCold) dropPageCache(this.#options.dir);
    await this.start(false);
  }

  async profile(name: string | null): Promise<void> {
    if (!this.name.startsWith('cellar')) return;
    await this.#request({ profile: name === null ? null : `${name}, ${this.name}` });
  }

  async close(): Promise<void> {
    await this.#end();
    rmSync(this.#options.dir, { recursive: true, force: true });
  }

  async #end(): Promise<void> {
    this.#kill();
    process.off('exit', this.#kill);
    await this.#exited;
  }

  async #request(request: Request): Promise<Response> {
    const child = this.#child;
    if (CAN_PAUSE) child.kill('SIGCONT');
    const timer = setTimeout(this.#kill, REQUEST_TIMEOUT_MS);
    const responded = new Promise<Response>((resolve) => child.once('message', resolve));
    // A failed send shows as the exit of the child.
    child.send(request, () => undefined);
    const ended = this.#exited.then((): Response => ({
      error: `process ended or timed out (${child.signalCode ?? child.exitCode})`,
    }));
    const response = await Promise.race([responded, ended]);
    clearTimeout(timer);
    if (CAN_PAUSE) child.kill('SIGSTOP');
    if (response.error !== undefined) throw new Error(response.error);
    return response;
  }
}
