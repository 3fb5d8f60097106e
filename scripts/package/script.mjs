// Builds the whole command line as one CommonJS file: the launcher, with the server's files inside.
import { createHash } from 'node:crypto';
import path from 'node:path';
import { brotliCompressSync, constants, crc32 } from 'node:zlib';
import { rolldown } from 'rolldown';

const ARCHIVE_MODULE = 'cellar:archive';
/** Brotli's default, 11, takes twenty times as long. */
const QUALITY = 6;

/**
 * Returns the archive of these files.
 *
 * @param {Map<string, Buffer>} contents By relative path.
 * @param {string} version
 * @returns {import('./unpack.mjs').Archive}
 */
export function buildArchive(contents, version) {
  const files = [...contents].map(([name, bytes]) => ({
    name,
    size: bytes.length,
    crc: crc32(bytes),
  }));
  const content = brotliCompressSync(Buffer.concat([...contents.values()]), {
    params: { [constants.BROTLI_PARAM_QUALITY]: QUALITY },
  });
  const digest = createHash('sha256').update(JSON.stringify(files)).update(content).digest('hex');
  return { id: `${version}-${digest.slice(0, 16)}`, files, content: content.toString('base64') };
}

/**
 * Returns the text of a script that unpacks the archive and runs its command line.
 *
 * @param {import('./unpack.mjs').Archive} archive
 * @returns {Promise<string>}
 */
export async function buildScript(archive) {
  const archiveModule = {
    name: 'archive',
    resolveId: (source) => (source === ARCHIVE_MODULE ? source : null),
    load: (id) =>
      id === ARCHIVE_MODULE ? `export const archive = ${JSON.stringify(archive)};` : null,
  };
  const build = await rolldown({
    input: path.join(import.meta.dirname, 'launcher.mjs'),
    platform: 'node',
    plugins: [archiveModule],
  });
  const { output } = await build.generate({ format: 'cjs', strict: true, comments: false });
  await build.close();
  return output[0].code;
}
