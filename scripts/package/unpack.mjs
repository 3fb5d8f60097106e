// Unpacks the server's files into a folder that only this user can change. Worker threads and
// WebAssembly load from files, so the executable cannot run from memory alone.
// The Java kit applies the same rules to the executable itself (PrivateFolder.java).
import { randomUUID } from 'node:crypto';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { brotliDecompressSync, crc32 } from 'node:zlib';

/**
 * @typedef {object} Archive
 * @property {string} id The version and a digest of the content.
 * @property {{ name: string, size: number, crc: number }[]} files In the order of `content`.
 * @property {string} content The files one after the other, compressed with Brotli, in Base64.
 */

const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;

/**
 * Returns a folder with the archive's files: in the user's cache, else in the temporary folder.
 * Throws if neither can be written.
 *
 * @param {Archive} archive
 * @returns {string}
 */
export function unpack(archive) {
  const failures = [];
  for (const cache of [...cacheFolders(), null]) {
    try {
      const folder =
        cache === null ? throwawayFolder() : openPrivate(path.join(openPrivate(cache), archive.id));
      writeMissing(archive, folder);
      return folder;
    } catch (error) {
      failures.push(error.message);
    }
  }
  throw new Error(
    `cannot unpack the program's files (${failures.join('; ')}); ` +
      'set XDG_CACHE_HOME to a folder that only you can write',
  );
}

/** @returns {string[]} */
function cacheFolders() {
  const { XDG_CACHE_HOME, LOCALAPPDATA, HOME } = process.env;
  const cache = XDG_CACHE_HOME || LOCALAPPDATA || (HOME && path.join(HOME, '.cache'));
  return [
    ...(cache && path.isAbsolute(cache) ? [path.join(cache, 'cellar')] : []),
    path.resolve(tmpdir(), `cellar-${process.geteuid?.() ?? 'user'}`),
  ];
}

/**
 * Creates the folder if it is absent, and returns its path without links. Throws if another user
 * can change it or a folder above it. Each level is checked before the next is made, so that a
 * start under sudo leaves nothing in the user's home.
 *
 * @param {string} folder
 * @param {boolean} isAbove Whether it only leads to the folder that will hold the files.
 * @returns {string}
 */
function openPrivate(folder, isAbove = false) {
  const parent = path.dirname(folder);
  if (parent === folder) return folder;
  const child = path.join(openPrivate(parent, true), path.basename(folder));
  if (!existsSync(child)) mkdirSync(child, { recursive: true, mode: 0o700 });
  const stats = lstatSync(child);
  const me = process.geteuid?.();
  // Windows has no such modes, and keeps both candidates in the user's profile.
  if (me === undefined) return child;
  const isOwned = stats.uid === me || (isAbove && stats.uid === 0);
  if (isOwned && stats.isSymbolicLink()) return openPrivate(realpathSync(child), isAbove);
  const isClosed = !(stats.mode & WRITABLE_BY_OTHERS) || (isAbove && stats.mode & STICKY);
  if (!isOwned || !isClosed) throw new Error(`another user can change ${child}`);
  return child;
}

/** @returns {string} */
function throwawayFolder() {
  const folder = mkdtempSync(path.join(tmpdir(), 'cellar-once-'));
  process.once('exit', () => {
    try {
      rmSync(folder, { recursive: true, force: true });
    } catch {
      // Windows keeps a file that is open. That must not change the command's exit status.
    }
  });
  return folder;
}

/**
 * Writes the files that are absent or damaged, as after an interrupted start or a cleaner of old
 * files. Each appears by a rename, so parallel starts need no lock.
 *
 * @param {Archive} archive
 * @param {string} folder
 */
function writeMissing(archive, folder) {
  let content = null;
  let at = 0;
  for (const { name, size, crc } of archive.files) {
    const file = path.join(folder, name);
    if (!isIntact(file, crc)) {
      content ??= brotliDecompressSync(Buffer.from(archive.content, 'base64'));
      writeAtomically(file, content.subarray(at, at + size));
    }
    at += size;
  }
}

/** @type {(file: string, crc: number) => boolean} */
function isIntact(file, crc) {
  try {
    return crc32(readFileSync(file)) === crc;
  } catch (error) {
    if (error.code === 'ENOENT') return false;
    throw error;
  }
}

/** @type {(file: string, bytes: Uint8Array) => void} */
function writeAtomically(file, bytes) {
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  const draft = `${file}.${randomUUID()}`;
  try {
    writeFileSync(draft, bytes, { mode: 0o600 });
    renameSync(draft, file);
  } finally {
    rmSync(draft, { force: true });
  }
}
