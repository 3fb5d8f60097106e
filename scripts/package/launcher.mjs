// The program inside the executable, and the JavaScript that the kits run with `node`.
import { createRequire } from 'node:module';
import path from 'node:path';
// script.mjs supplies this module when it bundles the launcher.
import { archive } from 'cellar:archive';
import { unpack } from './unpack.mjs';

/** @returns {string | null} */
function unpackOrReport() {
  try {
    if (parseInt(process.versions.node) < 26) {
      throw new Error(`cannot run on Node ${process.version}; install 26 or newer`);
    }
    return unpack(archive);
  } catch (error) {
    console.error(`cellar: ${error.message}`);
    process.exitCode = 1;
    return null;
  }
}

const folder = unpackOrReport();
if (folder !== null) {
  const main = path.join(folder, 'dist/cli/main.cjs');
  createRequire(main)(main);
}
