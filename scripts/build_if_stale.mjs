// Builds unless dist was made by this script from the same inputs, so that `npm ci && npm test`
// builds once. Any other build empties dist, and the stamp with it.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const INPUTS = ['src', 'console', 'scripts', 'tsconfig.json', 'package.json', 'package-lock.json'];
const root = path.dirname(import.meta.dirname);
const stampFile = path.join(root, 'dist', '.stamp');

function addTo(hash, name) {
  const file = path.join(root, name);
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats?.isDirectory()) {
    for (const entry of readdirSync(file).sort()) addTo(hash, path.join(name, entry));
  } else if (stats !== undefined) {
    hash.update(`${name}\0${stats.size}\0`).update(readFileSync(file));
  }
}

// Taken before the build, so that a file that is edited meanwhile makes the result stale.
const hash = createHash('sha256').update(process.version);
for (const name of INPUTS) addTo(hash, name);
const stamp = hash.digest('hex');

if (!existsSync(stampFile) || readFileSync(stampFile, 'utf8') !== stamp) {
  for (const script of ['build.mjs', 'build_console.mjs']) {
    const args = [path.join(import.meta.dirname, script)];
    const { status } = spawnSync(process.execPath, args, { cwd: root, stdio: 'inherit' });
    if (status !== 0) process.exit(status ?? 1);
  }
  writeFileSync(stampFile, stamp);
}
