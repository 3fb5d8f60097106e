/**
 * The names of local sockets. Linux's abstract names and Windows' pipes leave no file behind, and
 * no cleaner of /tmp removes them.
 *
 * Bun refuses a name of the full 108 bytes. A holder therefore listens on a name of the full size and
 * a shorter one, and under Bun on a file in /tmp in place of the first.
 */
import { randomBytes } from 'node:crypto';
import { RUNTIME } from '../runtime.ts';

/** The size of `sun_path`. */
const FULL_NAME_SIZE = 108;
/** Not `os.tmpdir()`, which differs between users and may be too long for a socket's path. */
export const SOCKET_FILE: RegExp = /^\/tmp\/cellar-[0-9a-f]{32}\.sock$/;

/** The paths for `net.connect` at which a holder listens. */
export interface HolderSockets {
  /** Every Node can use it. */
  readonly socket: string;
  readonly secondSocket?: string | undefined;
}

/** Returns whether a socket's path is in Linux's abstract namespace. */
export const isAbstractName = (path: string): boolean => path.startsWith('\0');

/** Returns the abstract name of the full size that starts with `name`. */
export const fullAbstractName = (name: string): string => `\0${name}`.padEnd(FULL_NAME_SIZE, '-');

/** Returns whether this runtime can listen on and connect to exactly this name. */
export function isUsableName(path: string): boolean {
  return RUNTIME !== 'bun' || !isAbstractName(path) || path.length !== FULL_NAME_SIZE;
}

/** Returns new, random names for a holder in this runtime. */
export function newHolderSockets(platform: string): HolderSockets {
  const name = `cellar-${randomBytes(16).toString('hex')}`;
  const [full, short, file] = [fullAbstractName(name), `\0${name}`, `/tmp/${name}.sock`];
  if (platform === 'win32') return { socket: `\\\\.\\pipe\\${name}` };
  if (platform !== 'linux') return { socket: file };
  return {
    socket: isUsableName(full) ? full : file,
    secondSocket: short,
  };
}

/** Returns the paths of a holder's sockets. */
export const socketPathsOf = ({ socket, secondSocket }: HolderSockets): string[] =>
  typeof secondSocket === 'string' ? [socket, secondSocket] : [socket];

/** Returns the best path by which this runtime reaches a holder, or null if there is none. */
export function chooseSocket(holder: HolderSockets): string | null {
  const usable = socketPathsOf(holder).filter(isUsableName);
  return usable.find(isAbstractName) ?? usable[0] ?? null;
}
