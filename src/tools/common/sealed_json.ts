/**
 * The manifests of exports and backups: JSON that is *sealed*, which means it has its own CRC-32.
 *
 *     { "format": "…", "version": 1, …, "crc32": "8 hex digits" }
 *
 * The CRC covers the object without `crc32`, as JSON.stringify writes it without spaces, in the
 * order of its members. 64-bit numbers are strings of digits. The file ends with a line feed, and
 * counts as truncated without it.
 */
import { crc32 } from 'node:zlib';
import { CorruptionException } from '../../io/index.ts';
import { crcText } from './checked_file.ts';
import { ExportFormatException } from './errors.ts';

interface Sealed {
  readonly format: string;
  readonly version: number;
}

const sealOf = (body: object): string => crcText(crc32(Buffer.from(JSON.stringify(body), 'utf8')));

/** Returns the bytes of a manifest. `body` has no `crc32`. */
export const encodeSealed = (body: Sealed): Uint8Array =>
  Buffer.from(`${JSON.stringify({ ...body, crc32: sealOf(body) }, null, 1)}\n`, 'utf8');

/**
 * Returns the members of the manifest from `path`. Throws CorruptionException for one that was
 * changed or cut, and ExportFormatException for another format or a newer version.
 */
export function decodeSealed(
  bytes: Uint8Array,
  path: string,
  wanted: Sealed,
): Record<string, unknown> {
  const text = Buffer.from(bytes).toString('utf8');
  if (!text.endsWith('\n')) throw new CorruptionException('the manifest is cut', path, text.length);
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    throw new CorruptionException('this is not a complete JSON object', path, 0, { cause: error });
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    throw new CorruptionException('this is not a JSON object', path, 0);
  }
  const { crc32: seal, ...body } = parsed as Record<string, unknown>;
  if (seal !== sealOf(body)) {
    throw new CorruptionException(
      `the manifest was changed: its CRC-32 is not ${String(seal)}`,
      path,
      0,
    );
  }
  if (body['format'] !== wanted.format) {
    throw new ExportFormatException(
      `${path} is of format ${String(body['format'])}, not ${wanted.format}`,
    );
  }
  if (typeof body['version'] !== 'number' || body['version'] > wanted.version) {
    throw new ExportFormatException(
      `${path} has version ${String(body['version'])}; this program reads up to ${wanted.version}`,
    );
  }
  return body;
}

/** Returns whether a path in a manifest climbs out of its folder. A seal is no proof of origin. */
export const leavesFolder = (path: unknown): boolean =>
  typeof path === 'string' && path.split(/[/\\]/).includes('..');
