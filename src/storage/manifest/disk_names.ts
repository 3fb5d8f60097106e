/**
 * Folder names for namespaces, tables and families that mean the same on every file system.
 *
 *     in the name                                   on disk
 *     a-z 0-9 _ - and an inner period               unchanged
 *     A-Z                                           `+` and the small letter: `Users` is `+users`
 *     any other character, a final period           `%` and two hex digits for each UTF-8 byte
 *     first letter of a device of Windows (`con`)   the same: `%63on`
 *     more than 255 characters after that           the first 200, `~`, and 16 digits of a hash
 *
 * The manifest records the path of each file, so files written under other rules stay readable.
 */
import { createHash } from 'node:crypto';

const NAME_LENGTH_MAX = 255;
const KEPT_OF_LONG_NAME = 200;
const DEVICE = /^(?:con|prn|aux|nul|com\d|lpt\d) *(?:\.|$)/i;

const escaped = (text: string): string =>
  Buffer.from(text, 'utf8').toString('hex').replaceAll(/../g, '%$&');

/** Returns the folder name for a name. Different names get names that differ in more than case. */
export function diskName(name: string): string {
  const encoded = name
    .replaceAll(/[^a-z0-9_.-]|\.$/gu, (c) => (/[A-Z]/.test(c) ? `+${c.toLowerCase()}` : escaped(c)))
    .replace(DEVICE, (device) => escaped(device.charAt(0)) + device.slice(1));
  if (encoded.length <= NAME_LENGTH_MAX) return encoded;
  const hash = createHash('sha256').update(name).digest('hex').slice(0, 16);
  return `${encoded.slice(0, KEPT_OF_LONG_NAME)}~${hash}`;
}

/** Reverses `diskName`, except that a name which was too long comes back shortened. */
export function nameOnDisk(folder: string): string {
  return folder.replaceAll(/\+[a-z]|(?:%[0-9a-f]{2})+/g, (part) =>
    part.startsWith('+')
      ? part.charAt(1).toUpperCase()
      : Buffer.from(part.replaceAll('%', ''), 'hex').toString('utf8'),
  );
}

/**
 * Returns the folder name for `name` in output that other tools read, such as an export. HBase's
 * tools take a folder's name for the family's, so it is `name` itself unless one of `siblings` (all
 * names in that parent) is forbidden on some file system, or two differ only in case.
 */
export function exchangeName(name: string, siblings: readonly string[]): string {
  const names = new Set(siblings);
  const folded = new Set(siblings.map((one) => one.normalize('NFD').toLowerCase()));
  const isForbidden = (one: string): boolean =>
    /[<>:"\\|?*]|[. ]$/.test(one) || DEVICE.test(one) || Buffer.byteLength(one) > NAME_LENGTH_MAX;
  return folded.size < names.size || siblings.some(isForbidden) ? diskName(name) : name;
}
