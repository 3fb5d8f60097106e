// Makes a single executable application from the running Node and one script.
import { spawnSync } from 'node:child_process';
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
import { createRequire } from 'node:module';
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
 */
export function writeExecutable(script, target) {
  if (process.config.variables.node_shared || !readFileSync(process.execPath).includes(FUSE)) {
    throw new Error(
      `cannot make an executable from ${process.execPath}: it is not self-contained; ` +
        'use a build from nodejs.org',
    );
  }
  const cwd = mkdtempSync(path.join(tmpdir(), 'cellar-package-'));
  try {
    const config = { main: 'main.cjs', output: 'blob', disableExperimentalSEAWarning: true };
    writeFileSync(path.join(cwd, config.main), script);
    writeFileSync(path.join(cwd, 'sea.json'), JSON.stringify(config));
    runQuietly(cwd, process.execPath, '--experimental-sea-config', 'sea.json');
    copyFileSync(process.execPath, target);
    chmodSync(target, 0o755);
    const isMac = process.platform === 'darwin';
    if (isMac) runQuietly(cwd, 'codesign', '--remove-signature', target);
    const postject = createRequire(import.meta.url).resolve('postject/dist/cli.js');
    const names = ['--sentinel-fuse', FUSE, '--macho-segment-name', MACHO_SEGMENT];
    runQuietly(cwd, process.execPath, postject, target, RESOURCE, config.output, ...names);
    if (isMac) runQuietly(cwd, 'codesign', '--sign', '-', target);
    // A Node whose binary the injection does not suit fails here, and not in a user's tests.
    runQuietly(cwd, target, '--version');
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

/**
 * Shows the output only in the error: postject warns about section names in every Linux binary.
 *
 * @type {(cwd: string, ...command: string[]) => void}
 */
function runQuietly(cwd, ...command) {
  const env = { ...process.env, XDG_CACHE_HOME: cwd };
  const { status, error, stdout, stderr } = spawnSync(command[0], command.slice(1), { cwd, env });
  if (status === 0) return;
  const cause = error?.message ?? `${stdout}${stderr}`;
  throw new Error(`cannot make the executable: ${command.join(' ')} failed\n${cause}`);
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
