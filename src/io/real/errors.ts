/** Converts the system's errors, such as ENOSPC, into Cellar's exceptions. */
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { dirname, resolve } from 'node:path';
import {
  CrossDeviceException,
  DiskFullException,
  FileNotFoundException,
  IoException,
  ReadOnlyException,
  unreadable,
} from '../errors.ts';
import { isError } from '../realms.ts';

/** Linux's file systems report corrupt metadata by EUCLEAN, which `os.constants` lacks. */
const LINUX_ERRNOS = process.platform === 'linux' ? { EUCLEAN: 117 } : {};

const CLOSED_FOLDER =
  "this user may not read a folder on that path: run as the folder's owner, or have the owner grant access";

/** Returns the system's name of an error, such as `ENOENT`; empty if it is not a system error. */
export function systemCode(error: unknown): string {
  if (!isError(error)) return '';
  const { code, errno } = error as { code?: unknown; errno?: unknown };
  const given = typeof code === 'string' ? code : '';
  if (given.startsWith('E') || process.platform === 'win32') return given;
  // libuv has no names for EDQUOT, EBADMSG and ESTALE. Deno may give the number only as text.
  const number = Math.abs(Number(errno ?? /\(os error (\d+)\)/.exec(error.message)?.[1]));
  const known = Object.entries({ ...constants.errno, ...LINUX_ERRNOS });
  return known.find(([, value]) => value === number)?.[0] ?? given;
}

/** Returns whether a system error reports a full disk or an exhausted quota. */
export const isDiskFull = (error: unknown): boolean =>
  ['ENOSPC', 'EDQUOT'].includes(systemCode(error));

/** Returns whether an error or its cause says that no descriptor was free, so nothing was done. */
export const lacksDescriptors = (error: unknown): boolean =>
  ['EMFILE', 'ENFILE'].includes(systemCode(error instanceof IoException ? error.cause : error));

/** Returns whether Deno's or Node's permission flags have refused an operation. */
export const isForbiddenByRuntime = (error: unknown): boolean =>
  isError(error) && (error.name === 'NotCapable' || systemCode(error) === 'ERR_ACCESS_DENIED');

/** Returns null if `work` throws: some disks have no owners, and a runtime may hide a path. */
export function orNull<T>(work: () => T): T | null {
  try {
    return work();
  } catch {
    return null;
  }
}

/**
 * Wraps what a file operation threw; `doing` reads as "cannot <doing> <path>". An `IoException`
 * passes as it is. `written` is the target of a copy, link or rename.
 */
export function toIoException(
  error: unknown,
  doing: string,
  path: string,
  written: string = path,
): IoException {
  if (error instanceof IoException) return error;
  const options = { cause: error };
  const reason = isError(error) ? error.message : String(error);
  const message = `cannot ${doing} ${path}: ${reason}`;
  switch (systemCode(error)) {
    case 'ENOENT':
      return new FileNotFoundException(message, path, options);
    case 'ENOSPC':
    case 'EDQUOT':
      return new DiskFullException(`${message}; ${describeFullDisk(written)}`, path, options);
    case 'EXDEV':
      return new CrossDeviceException(message, path, options);
    case 'EACCES':
      // A stat needs no right to the file itself, so a folder on its path has refused.
      return new ReadOnlyException(
        doing === 'stat' ? `${message}; ${CLOSED_FOLDER}` : message,
        path,
        options,
      );
    case 'EROFS':
    case 'EPERM':
      return new ReadOnlyException(message, path, options);
    case 'EIO':
    case 'EBADMSG':
    case 'EUCLEAN':
      // A copy does not tell which side failed; reading its source again does.
      if (/^(?:read$|copy )/.test(doing)) return unreadable(message, path, options);
      return new IoException(message, path, options);
    default:
      return new IoException(message, path, options);
  }
}

/** Dropping a table frees nothing on the disk of a backup or an export. */
function describeFullDisk(written: string): string {
  const isStore = (folder: string): boolean =>
    // A store that a restore is building is gone after the failure.
    !folder.endsWith('.restoring') &&
    orNull(() => existsSync(`${folder}/manifest/CURRENT`)) === true;
  for (let folder = resolve(written); folder !== dirname(folder); folder = dirname(folder)) {
    if (!isStore(folder)) continue;
    return "the store's disk is full: free space on it, or disable and drop a table, then try again";
  }
  return `the disk of ${dirname(written)} is full: free space on it, then try again`;
}
