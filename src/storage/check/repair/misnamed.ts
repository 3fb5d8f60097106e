/** Finds intact WAL segments under a wrong file name, and renames them as their headers say. */
import { type FileSystem, overriding } from '../../../io/index.ts';
import { logBoundsOf, ONLY } from '../../manifest/index.ts';
import { segmentPath, statedNumbers } from '../../wal/index.ts';
import type { RepairPlan } from './plan.ts';

/**
 * Plans to rename each segment to the number in its header, unless a file that stays has that name.
 * Returns a file system that shows the log as it will be then.
 */
export async function planRenames(plan: RepairPlan): Promise<FileSystem> {
  const { fs } = plan;
  const { wal } = plan.layout;
  const stated = await statedNumbers(fs, wal, plan.state.get('store', ONLY)!.storeId);
  const moves = movesOf(stated, logBoundsOf(plan.state).start ?? 0);
  if (moves.size === 0) return fs;
  const pathOf = (number: number): string => segmentPath(wal, number);
  const paths = [...moves].map(([from, to]) => [pathOf(from), pathOf(to)] as const);
  for (const [from, to] of paths) plan.actions.push(`rename ${from} to ${to}, as its header says`);
  plan.logSteps.push(async () => {
    // The detour uses segment names too, so that a repair after a crash finds the files again.
    const free = Math.max(...stated.keys(), ...moves.values()) + 1;
    for (const [i, [from]] of paths.entries()) await fs.rename(from, pathOf(free + i));
    await fs.syncFolder(wal);
    for (const [i, [, to]] of paths.entries()) await fs.rename(pathOf(free + i), to);
    await fs.syncFolder(wal);
  });
  return renamedView(fs, wal, paths);
}

/** Returns the new number by the present one. Segments before `start` are no longer in the log. */
function movesOf(stated: ReadonlyMap<number, number | null>, start: number): Map<number, number> {
  const moves = new Map<number, number>();
  for (const [from, to] of stated) {
    if (to === null || to === from || to < start) continue;
    // Of two files with one header, either may be an outdated copy.
    if ([...stated.values()].filter((number) => number === to).length === 1) moves.set(from, to);
  }
  for (;;) {
    const blocked = [...moves].find(([, to]) => stated.has(to) && !moves.has(to));
    if (blocked === undefined) return moves;
    moves.delete(blocked[0]);
  }
}

/** Supports what a dry recovery does: listing `dir`, and reading the files in it. */
function renamedView(
  fs: FileSystem,
  dir: string,
  moves: readonly (readonly [from: string, to: string])[],
): FileSystem {
  const source = (path: string): string => moves.find(([, to]) => to === path)?.[0] ?? path;
  const renamed = (name: string): string =>
    moves.find(([from]) => from === `${dir}/${name}`)?.[1].slice(dir.length + 1) ?? name;
  return overriding(fs, {
    list: async (path) => (await fs.list(path)).map(renamed).sort(),
    stat: (path) => fs.stat(source(path)),
    open: (path, mode) => fs.open(source(path), mode),
    readFile: (path) => fs.readFile(source(path)),
  });
}
