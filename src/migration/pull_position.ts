/**
 * How far an unfinished pull has copied a table: the manifest setting `pull.position.TABLE`, in
 * JSON. The positions of a pull are removed when all its tables are complete.
 */
import { plainOf, richOf } from '../backup/index.ts';
import type { RegionServer } from '../engine/index.ts';
import { put, remove } from '../manifest/index.ts';
import type { TableSchema } from '../model/index.ts';
import type { CopyPass } from './copy.ts';
import { retentionOf } from './schemas.ts';

const PREFIX = 'pull.position.';

/** The copy of one table. */
export interface PullRequest {
  readonly url: string;
  readonly source: TableSchema;
  readonly range: object;
}

/**
 * Returns text that changes with anything that would make a position wrong: another cluster or
 * range, other families on either side, or a local table that was truncated or created again.
 */
function fingerprint({ manifest, catalog }: RegionServer, request: PullRequest): string {
  const { url, source, range } = request;
  const id = catalog.find(source.name)?.id ?? null;
  const local = [...manifest.all('table')].find((table) => table.id === id);
  const families = source.families.map((family) => [family.name, retentionOf(family)]);
  return JSON.stringify(
    plainOf([url, range, families, id, local?.schemas.at(-1)?.familyIds ?? null]),
  );
}

/** Returns the scans that remain of this very copy; null if it has to begin. */
export function readPosition(server: RegionServer, request: PullRequest): CopyPass[] | null {
  const text = server.manifest.get('setting', PREFIX + request.source.name)?.value;
  if (text === undefined) return null;
  const { of, passes } = richOf(JSON.parse(text)) as { of: string; passes: CopyPass[] };
  return of === fingerprint(server, request) ? passes : null;
}

/** Saves the position durably, after the cells that it covers. */
export async function savePosition(
  server: RegionServer,
  request: PullRequest,
  passes: readonly CopyPass[],
): Promise<void> {
  const value = JSON.stringify(plainOf({ of: fingerprint(server, request), passes }));
  await server.sync();
  await server.manifest.commit([put('setting', { name: PREFIX + request.source.name, value })]);
}

/** Removes the tables' positions, so that no pull resumes them. */
export async function removePositions(
  { manifest }: RegionServer,
  tables: readonly string[],
): Promise<void> {
  const names = tables.map((table) => PREFIX + table);
  const saved = names.filter((name) => manifest.get('setting', name) !== undefined);
  if (saved.length > 0) await manifest.commit(saved.map((name) => remove('setting', name)));
}
