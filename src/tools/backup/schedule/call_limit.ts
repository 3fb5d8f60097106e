/** Limits the system calls on folders of backups that a process runs at a time. */
import type { FileSystem } from '../../../io/index.ts';

/** Node has four threads for all files. Calls that hang must leave one to the WAL and to reads. */
const CALLS_MAX = 3;
/** A dead server must leave a call to the backups on other disks. */
const SERVER_CALLS_MAX = 2;

/** Starts a call, and resolves when the system has returned from it. It never rejects. */
type Start = () => Promise<void>;

interface Call {
  /** The result of `serverOf`. */
  readonly server: string;
  /** Of a server's calls with this flag, only one runs at a time. */
  readonly isSerial: boolean;
}

export class CallLimit {
  /** The oldest first. */
  readonly #waiting = new Map<Start, Call>();
  readonly #running = new Set<Call>();

  /** Starts a call once the limit allows it. */
  enqueue(start: Start, server: string, isSerial: boolean): void {
    this.#waiting.set(start, { server, isSerial });
    this.#startCalls();
  }

  /** Forgets a call, unless it has started. */
  cancel(start: Start): void {
    this.#waiting.delete(start);
  }

  #startCalls(): void {
    for (const [start, call] of this.#waiting) {
      if (this.#running.size === CALLS_MAX) return;
      const beside = [...this.#running].filter(({ server }) => server === call.server);
      const mustWait = call.isSerial && beside.some(({ isSerial }) => isSerial);
      if (beside.length < SERVER_CALLS_MAX && !mustWait) void this.#call(start, call);
    }
  }

  async #call(start: Start, call: Call): Promise<void> {
    this.#waiting.delete(start);
    this.#running.add(call);
    await start();
    this.#running.delete(call);
    this.#startCalls();
  }
}

const OF_PROCESS = new CallLimit();
const OF_SIMULATED = new WeakMap<FileSystem, CallLimit>();

/** Returns the one limit of all real disks, or that of a simulated machine. */
export function limitOf(fs: FileSystem): CallLimit {
  if (fs.hasSymbolicLinks === true) return OF_PROCESS;
  return OF_SIMULATED.getOrInsertComputed(fs, () => new CallLimit());
}

/**
 * Returns a name that the folders of one file server or disk share. If the system names no other
 * mount than the store's, it is the outermost folder of the path that does not hold the store: a
 * server can be mounted there or below. On Windows, that is the drive or the host.
 */
export function serverOf(fs: FileSystem, folder: string, storeDir: string): string {
  const mount = fs.mountOf?.(folder) ?? null;
  if (mount !== null && mount !== fs.mountOf?.(storeDir)) return mount;
  const partsOf = (path: string): string[] => path.split('/').filter((part) => part !== '');
  const [parts, ofStore] = [partsOf(folder), partsOf(storeDir)];
  const first = parts.findIndex((part, i) => part !== ofStore[i]);
  return `/${parts.slice(0, first < 0 ? undefined : first + 1).join('/')}`;
}
