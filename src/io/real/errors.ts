/** From the system's errors to ours. */
import {
  CrossDeviceException,
  DiskFullException,
  FileNotFoundException,
  IoException,
  ReadOnlyException,
  unreadable,
} from '../errors.ts';
import { isError } from '../realms.ts';

const FULL_REMEDY = 'free space on the disk, or disable and drop a table, then try again';

/** The system's name of an error, e.g. `ENOENT`; empty if it is none of the system's. */
export function systemCode(error: unknown): string {
  if (!isError(error) || !('code' in error)) return '';
  return typeof error.code === 'string' ? error.code : '';
}

/** Returns whether a system error reports a full disk or an exhausted quota. */
export const isDiskFull = (error: unknown): boolean =>
  ['ENOSPC', 'EDQUOT'].includes(systemCode(error));

/** Wraps what a file operation threw; `doing` reads as "cannot <doing> <path>". An `IoException` passes as it is. */
export function toIoException(error: unknown, doing: string, path: string): IoException {
  if (error instanceof IoException) return error;
  const options = { cause: error };
  const reason = isError(error) ? error.message : String(error);
  const message = `cannot ${doing} ${path}: ${reason}`;
  switch (systemCode(error)) {
    case 'ENOENT':
      return new FileNotFoundException(message, path, options);
    case 'ENOSPC':
    case 'EDQUOT':
      return new DiskFullException(`${message}; ${FULL_REMEDY}`, path, options);
    case 'EXDEV':
      return new CrossDeviceException(message, path, options);
    case 'EROFS':
    case 'EACCES':
    case 'EPERM':
      return new ReadOnlyException(message, path, options);
    case 'EIO':
    case 'EBADMSG':
      // A copy does not tell which side failed; reading its source again does.
      if (/^(?:read$|copy )/.test(doing)) return unreadable(message, path, options);
      return new IoException(message, path, options);
    default:
      return new IoException(message, path, options);
  }
}
