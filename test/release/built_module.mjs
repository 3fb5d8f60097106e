import { existsSync } from 'node:fs';
import path from 'node:path';

/** Folders of today's `dist`, with their names up to 0.9.0. */
const FORMER_FOLDERS = [
  ['records/', 'base/records/'],
  ['tools/common/', 'tools/work/'],
  ['tools/export/', 'tools/transfer/'],
];

/**
 * Returns the path of a module in the build of a checkout. `file` is its path in today's `dist`,
 * whose wings were not folders before 0.6.0.
 *
 * @type {(checkout: string, file: string) => string}
 */
export function builtModule(checkout, file) {
  const dist = path.join(checkout, 'dist');
  if (existsSync(path.join(dist, 'multiprocess'))) return path.join(dist, file);
  const [folder, former] = FORMER_FOLDERS.find(([name]) => file.startsWith(name)) ?? ['', ''];
  const moved = former + file.slice(folder.length);
  const hasWings = existsSync(path.join(dist, 'core'));
  return path.join(dist, hasWings ? moved : moved.replace(/^(base|storage|tools)\//, ''));
}
