/**
 * Builds the indexes of an imported table during the import. An export has no index entries, so a
 * table that is created from it has unbuilt indexes. If their builds begin while it is empty, the
 * import writes all entries with its rows, and the table need not be read again.
 */
import { readIndexes } from '../../../base/model/index.ts';
import { beginBuilds } from '../../../records/index.ts';
import type { EmbeddedConnection } from '../../../core/engine/index.ts';

/**
 * Builds the unbuilt indexes of an empty table by `fill`, and returns their names. Unless that returns
 * true, for a table that is complete, they are unbuilt again: they must refuse none of the other rows.
 */
export async function buildWhileFilling(
  store: EmbeddedConnection,
  name: string,
  fill: () => Promise<boolean>,
): Promise<string[]> {
  const { catalog, schema } = store.engine;
  const table = catalog.get(name);
  const unbuilt = readIndexes(table.schema).filter(({ state }) => state === 'unbuilt');
  const names = unbuilt.map((index) => index.name);
  // The ordinary build after the import reports why an index cannot be built.
  if (names.length > 0) await beginBuilds(store, name, unbuilt).catch(() => undefined);
  const begun = readIndexes(table.schema).filter(
    (index) => index.state === 'building' && names.includes(index.name),
  );
  const undo = async (): Promise<string[]> => {
    for (const { family } of begun) await schema.dropFamily(name, family);
    return [];
  };
  const isComplete = await fill().catch(async (error: unknown) => {
    // If this fails too, the next import resumes the builds.
    await undo().catch(() => undefined);
    throw error;
  });
  if (!isComplete) return undo();
  for (const { family } of begun) await schema.markIndexReady(table, family);
  return begun.map((index) => index.name);
}
