import { existsSync } from 'node:fs';
import path from 'node:path';

/**
 * Returns the path of a module in the build of a checkout. `file` is its path in today's `dist`,
 * whose wings were not folders before 0.6.0.
 *
 * @type {(checkout: string, file: string) => string}
 */
export function builtModule(checkout, file) {
  const dist = path.join(checkout, 'dist');
  const hasWings = existsSync(path.join(dist, 'core'));
  return path.join(dist, hasWings ? file : file.replace(/^(base|storage|tools)\//, ''));
}
