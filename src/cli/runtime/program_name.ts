/** Commands that are printed for the user to paste into another terminal. */
import path from 'node:path';
import { shellWord } from '../../io/index.ts';

/** Returns how a user calls the program whose script is at this path. */
export function programName(script: string): string {
  const name = path.basename(script);
  const folder = path.dirname(script).split(/[\\/]/);
  // npx and npm scripts put node_modules/.bin on their own PATH, which another terminal lacks.
  // `npx cellar` could fetch another package, so this one is named.
  if (folder.at(-1) === '.bin' && folder.at(-2) === 'node_modules') return 'npx cellardb';
  if (!/^main\.c?js$/.test(name)) return name;
  return `node ${shellWord(path.relative(process.cwd(), script))}`;
}
