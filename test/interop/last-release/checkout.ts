/** Builds the last release from git, once. */
import { execSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs';
import path from 'node:path';
import { COMMITS } from '../../release/fixture.ts';
import { ROOT } from '../../support/pages.ts';

export const [RELEASE, COMMIT] = Object.entries(COMMITS).at(-1)!;

/** The built checkout, after `setup`. */
export const LAST = path.join(ROOT, 'build/releases', COMMIT);

export function setup() {
  if (existsSync(LAST)) return;
  const cwd = `${LAST}.partial`;
  rmSync(cwd, { recursive: true, force: true });
  mkdirSync(cwd, { recursive: true });
  execSync(`git archive ${COMMIT} | tar -x -C '${cwd}'`, { cwd: ROOT });
  execSync('npm ci --no-progress', { cwd, stdio: 'inherit' });
  renameSync(cwd, LAST);
}
