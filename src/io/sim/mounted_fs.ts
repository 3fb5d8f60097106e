/** A file system that shows another one at one folder, as a mounted disk does. */
import type { FileSystem } from '../env.ts';
import { CrossDeviceException } from '../errors.ts';

/** Returns `outer`, with `inner` for the paths that `isInside` accepts. */
export function mountedFs(
  outer: FileSystem,
  inner: FileSystem,
  isInside: (path: string) => boolean,
): FileSystem {
  const at = (path: string): FileSystem => (isInside(path) ? inner : outer);
  const atBoth = (from: string, to: string): FileSystem => {
    if (at(from) === at(to)) return at(from);
    throw new CrossDeviceException(`${from} and ${to} are on different file systems`, to);
  };
  return {
    hasSymbolicLinks: outer.hasSymbolicLinks === true,
    absolute: (path) => at(path).absolute?.(path) ?? path,
    open: (path, mode) => at(path).open(path, mode),
    readFile: (path) => at(path).readFile(path),
    list: (path) => at(path).list(path),
    stat: (path) => at(path).stat(path),
    realPath: (path) => at(path).realPath(path),
    ensureFolder: (path) => at(path).ensureFolder(path),
    remove: (path) => at(path).remove(path),
    syncFolder: (path) => at(path).syncFolder(path),
    lockFolder: (path, note) => at(path).lockFolder(path, note),
    lockHolder: (path) => at(path).lockHolder(path),
    rename: async (from, to) => atBoth(from, to).rename(from, to),
    link: async (from, to) => atBoth(from, to).link(from, to),
    clone: async (from, to) => at(from) === at(to) && at(from).clone(from, to),
    async copy(from, to) {
      if (at(from) === at(to)) return at(from).copy(from, to);
      const bytes = await at(from).readFile(from);
      await using handle = await at(to).open(to, 'write');
      await handle.truncate(0);
      await handle.write(bytes, 0);
      await handle.close();
    },
  };
}
