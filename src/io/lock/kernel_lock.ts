/**
 * The part of a folder's lock that the operating system holds. It belongs to the directory's
 * inode, so it survives the removal of any file, does not apply to copies, stays while its holder
 * is stalled, and ends with the holder's process or worker thread.
 *
 *     system       means
 *     Linux        flock(2) on the directory, and a socket in the abstract namespace
 *     macOS, BSD   flock(2) on the directory, taken by open(2) with O_EXLOCK
 *     Windows      a named pipe, and a file that is kept open (held_file.ts)
 *
 * Node has no flock(2). On Linux, flock(1) takes the lock on a descriptor that it inherits; the
 * lock belongs to the open file description, which stays open here after flock(1) has exited. It
 * is seen from every container. The socket needs no other program, but is seen only within one
 * network namespace. A socket file in the folder would serve both purposes, but `fs.cp` refuses to
 * copy one and some disks cannot hold one.
 *
 * On Windows, the pipe survives the removal of any file, but is not seen from other containers or
 * machines, and Wine gives one pipe name to two listeners. The open file covers those cases.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, fstatSync, openSync, statSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { systemCode } from '../real/errors.ts';
import { RUNTIME } from '../runtime.ts';
import { holdFile, type Outcome } from './held_file.ts';
import { networkSpace } from './process_identity.ts';
import { fullAbstractName, isUsableName } from './socket_names.ts';

/** A held kernel lock. */
export interface KernelLock {
  /** The directory's device and inode, as `dev:ino`. */
  readonly folderId: string;
  /**
   * The means that are held. Two holders of one directory on one machine cannot share an entry.
   * Empty where the system offers none.
   */
  readonly means: readonly string[];
  release(): void;
}

/** From <fcntl.h> of macOS and the BSDs; Node does not export it. */
const O_EXLOCK = 0x20;
const HAS_EXLOCK: ReadonlySet<string> = new Set(['darwin', 'freebsd', 'openbsd', 'netbsd']);
const FLOCK_TIMEOUT_MS = 10_000;

/**
 * Takes the kernel lock of `folder`. Returns null if it is held. `onKnock` runs whenever a process
 * connects to the lock's socket, which any process can. Throws the system's errors.
 */
export async function takeKernelLock(
  folder: string,
  onKnock?: () => void,
): Promise<KernelLock | null> {
  const releases: (() => void)[] = [];
  const release = (): void => {
    for (const step of releases.splice(0)) step();
  };
  try {
    const taken = await takeAll(folder, releases, onKnock);
    if (taken !== null) return { ...taken, release };
  } catch (error) {
    release();
    throw error;
  }
  release();
  return null;
}

async function takeAll(
  folder: string,
  releases: (() => void)[],
  onKnock: (() => void) | undefined,
): Promise<Omit<KernelLock, 'release'> | null> {
  if (process.platform === 'win32') {
    const folderId = folderIdOf(statSync(folder, { bigint: true }));
    const pipe = await listen(`\\\\.\\pipe\\cellar-lock-${folderId.replace(':', '-')}`, releases);
    if (pipe === 'busy') return null;
    const means = pipe === 'held' ? ['pipe'] : [];
    const file = holdFile(folder, releases);
    if (file === 'held') means.push('file');
    return file === 'busy' ? null : { folderId, means };
  }
  const { descriptor, outcome } = openDirectory(folder);
  if (descriptor === null) return null;
  // While the directory is open, its inode number cannot be given to another one.
  releases.push(() => closeSync(descriptor));
  const folderId = folderIdOf(fstatSync(descriptor, { bigint: true }));
  const means = outcome === 'held' ? ['flock'] : [];
  if (process.platform !== 'linux') return { folderId, means };
  const full = socketNameOf(folderId);
  // Bun's shorter name is another means: flock(2) and `LOCK` exclude the other runtimes.
  const [name, kind] = isUsableName(full) ? [full, 'socket'] : [full.slice(0, -1), 'short-socket'];
  const socket =
    RUNTIME === 'deno' ? listenOnDeno(name, releases) : await listen(name, releases, onKnock);
  if (socket === 'busy') return null;
  if (socket === 'held') means.push(`${kind} ${networkSpace()}`);
  const flock = runFlock(descriptor);
  if (flock === 'held') means.push('flock');
  return flock === 'busy' ? null : { folderId, means };
}

const socketNameOf = (folderId: string): string => fullAbstractName(`cellar-lock-${folderId}-`);

/**
 * Makes the holder look at the folder's marks now, rather than at its next heartbeat. That works
 * between Node processes on Linux, and has no effect elsewhere.
 */
export function knock(folder: string): void {
  if (process.platform !== 'linux' || RUNTIME !== 'node') return;
  const stat = statSync(folder, { bigint: true, throwIfNoEntry: false });
  if (stat === undefined) return;
  const socket = connect({ path: socketNameOf(folderIdOf(stat)) }, () => socket.destroy());
  socket.on('error', () => socket.destroy());
}

/** Returns a directory's `folderId`. */
export const folderIdOf = ({ dev, ino }: { dev: bigint; ino: bigint }): string => `${dev}:${ino}`;

/** Opens the directory, with its lock where open(2) can take one. No descriptor: it is busy. */
function openDirectory(folder: string): { descriptor: number | null; outcome: Outcome } {
  if (HAS_EXLOCK.has(process.platform)) {
    try {
      const flags = constants.O_RDONLY | constants.O_NONBLOCK | O_EXLOCK;
      return { descriptor: openSync(folder, flags), outcome: 'held' };
    } catch (error) {
      // A disk without locks fails with another code; the plain open reports real faults.
      if (systemCode(error) === 'EAGAIN') return { descriptor: null, outcome: 'busy' };
    }
  }
  return { descriptor: openSync(folder, 'r'), outcome: 'absent' };
}

/** Binding is the lock: the kernel gives a name to one listener, and no connection is needed. */
function listen(name: string, releases: (() => void)[], onKnock?: () => void): Promise<Outcome> {
  return new Promise((resolve) => {
    const server = createServer((socket) => (socket.destroy(), onKnock?.())).unref();
    server.on('error', (error) => resolve(systemCode(error) === 'EADDRINUSE' ? 'busy' : 'absent'));
    try {
      // Without `exclusive`, the workers of a cluster would share their primary's listener.
      server.listen({ path: name, exclusive: true }, () => {
        releases.push(() => server.close());
        resolve('held');
      });
    } catch {
      // Node's permission model forbids sockets.
      resolve('absent');
    }
  });
}

declare const Deno: { listen(options: { transport: 'unix'; path: string }): { close(): void } };

/** Child processes inherit the listeners of Deno's `node:net`, and would keep the lock. */
function listenOnDeno(path: string, releases: (() => void)[]): Outcome {
  try {
    const listener = Deno.listen({ transport: 'unix', path });
    releases.push(() => listener.close());
    return 'held';
  } catch (error) {
    return systemCode(error) === 'EADDRINUSE' ? 'busy' : 'absent';
  }
}

function runFlock(descriptor: number): Outcome {
  try {
    const { status, stderr } = spawnSync('flock', ['-x', '-n', '3'], {
      stdio: ['ignore', 'ignore', 'pipe', descriptor],
      env: { PATH: '/usr/bin:/bin:/run/current-system/sw/bin' },
      timeout: FLOCK_TIMEOUT_MS,
    });
    if (status === 0) return 'held';
    // BusyBox exits with 1 for errors too, but is silent only for a conflict.
    return status === 1 && stderr.length === 0 ? 'busy' : 'absent';
  } catch {
    // Node's permission model forbids child processes.
    return 'absent';
  }
}
