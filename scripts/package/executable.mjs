// Makes a single executable application from the running Node and one script.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

/** Node looks for these names in its own binary. */
const RESOURCE = 'NODE_SEA_BLOB';
const FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';
const MACHO_SEGMENT = 'NODE_SEA';

/** Relative to the folder of `node`: on Windows, in Node's archives, and in system packages. */
const LICENCE_PATHS = [
  'LICENSE',
  '../LICENSE',
  '../share/doc/node/LICENSE',
  '../share/doc/nodejs/LICENSE',
  '../share/licenses/nodejs/LICENSE',
];

/**
 * Writes `target`, a copy of Node that runs `script`. Throws if this Node cannot be made into one.
 *
 * @param {string} script
 * @param {string} target
 * @returns {Promise<void>}
 */
export async function writeExecutable(script, target) {
  if (process.config.variables.node_shared || !readFileSync(process.execPath).includes(FUSE)) {
    throw new Error(
      `cannot make an executable from ${process.execPath}: it is not self-contained; ` +
        'use a build from nodejs.org',
    );
  }
  const blob = buildBlob(script);
  copyFileSync(process.execPath, target);
  chmodSync(target, 0o755);
  const isMac = process.platform === 'darwin';
  if (isMac) execFileSync('codesign', ['--remove-signature', target]);
  const { inject } = await import('postject');
  await inject(target, RESOURCE, blob, { sentinelFuse: FUSE, machoSegmentName: MACHO_SEGMENT });
  if (isMac) execFileSync('codesign', ['--sign', '-', target]);
}

/** @type {(script: string) => Buffer} */
function buildBlob(script) {
  const cwd = mkdtempSync(path.join(tmpdir(), 'cellar-package-'));
  try {
    const config = { main: 'main.cjs', output: 'blob', disableExperimentalSEAWarning: true };
    writeFileSync(path.join(cwd, config.main), script);
    writeFileSync(path.join(cwd, 'sea.json'), JSON.stringify(config));
    execFileSync(process.execPath, ['--experimental-sea-config', 'sea.json'], {
      cwd,
      stdio: 'pipe',
    });
    return readFileSync(path.join(cwd, config.output));
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

/**
 * Returns the licence of the running Node. Throws if it is not found, since the executable may
 * not be passed on without it.
 *
 * @returns {string}
 */
export function readNodeLicence() {
  const folder = path.dirname(realpathSync(process.execPath));
  const named = process.env.NODE_LICENSE;
  const files = named ? [named] : LICENCE_PATHS.map((name) => path.join(folder, name));
  const licence = files
    .filter((file) => existsSync(file))
    .map((file) => readFileSync(file, 'utf8'))
    .find((text) => text.startsWith('Node.js is licensed'));
  if (licence !== undefined) return licence;
  throw new Error(
    `cannot find Node's licence in ${files.join(', ')}; set NODE_LICENSE to its LICENSE file`,
  );
}
