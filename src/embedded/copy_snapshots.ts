/** Carries table snapshots from one store in memory to another, whose clock may be earlier. */
import { parentOf } from '../io/index.ts';
import { put } from '../storage/manifest/index.ts';
import type { StoreConnection } from './open.ts';

const ID_KINDS = ['table', 'family', 'region', 'file'] as const;

/**
 * Gives `to`, a new store, the namespaces and table snapshots of `from`, and makes its TSOs greater
 * than `tso`. A snapshot of a later TSO must not be restored until the clock has passed it.
 */
export async function copySnapshots(
  from: StoreConnection,
  to: StoreConnection,
  tso: bigint,
): Promise<void> {
  const [source, target] = [from.engine, to.engine];
  const snapshots = [...source.manifest.all('snapshot')].filter(({ kind }) => kind === 'table');
  const files = snapshots.flatMap(({ fileIds }) =>
    fileIds.flatMap((id) => source.manifest.get('file', id) ?? []),
  );
  // The records keep their ids, so the new store must not give those out again.
  for (const kind of ID_KINDS) {
    const unused = source.manifest.takeId(kind);
    while (target.manifest.takeId(kind) < unused);
  }
  for (const path of new Set(files.map((file) => file.path))) {
    const bytes = await source.env.fs.readFile(source.layout.resolve(path));
    await target.env.fs.ensureFolder(parentOf(target.layout.resolve(path)));
    const copy = await target.env.fs.open(target.layout.resolve(path), 'create');
    await copy.write(bytes, 0);
    await copy.close();
  }
  target.oracle.raiseAbove(tso);
  await target.manifest.commit([
    ...Array.from(source.manifest.all('namespace'), (record) => put('namespace', record)),
    ...snapshots.map((record) => put('snapshot', record)),
    ...files.map((record) => put('file', record)),
  ]);
}
