/**
 * How far an unfinished pull has copied a table: the manifest setting `pull.position.TABLE`, in
 * JSON. The positions of a pull are removed when all its tables are complete.
 */
import { plainOf, richOf } from '../../base/codec/index.ts';
import type { MigrationHost } from '../../core/engine/index.ts';
import { PULL_POSITION_PREFIX as PREFIX, remove } from '../../storage/manifest/index.ts';
import type { TableSchema } from '../../base/model/index.ts';
import type { CopyPass } from './copy.ts';
import type { RegionSample } from './identity.ts';
import { retentionOf } from './schemas.ts';

/** Version 1 has no number, and no `origin`. */
const VERSION = 2;

/** The copy of one table. */
interface PullRequest {
  readonly url: string;
  readonly source: TableSchema;
  readonly range: object;
}

interface PullPosition {
  /** The scans that remain. */
  readonly passes: readonly CopyPass[];
  /** The cluster and the table that the cells came from. */
  readonly origin?: { readonly clusterId: string; readonly regions: RegionSample };
}

/**
 * Returns text that changes with another URL or range, other families on either side, or a local
 * table that was truncated or created again.
 */
export function fingerprint({ manifest, catalog }: MigrationHost, request: PullRequest): string {
  const { url, source, range } = request;
  const id = catalog.find(source.name)?.id ?? null;
  const local = id === null ? undefined : manifest.get('table', id);
  const families = source.families.map((family) => [family.name, retentionOf(family)]);
  return JSON.stringify(
    plainOf([url, range, families, id, local?.schemas.at(-1)?.familyIds ?? null]),
  );
}

/** Returns the position of this very request into this very local table; null if it has none. */
export function readPosition(engine: MigrationHost, request: PullRequest): PullPosition | null {
  const text = engine.manifest.get('setting', PREFIX + request.source.name)?.value;
  if (text === undefined) return null;
  const saved = richOf(JSON.parse(text)) as PullPosition & { of: string; version?: number };
  const isKnown = (saved.version ?? 1) <= VERSION;
  return isKnown && saved.of === fingerprint(engine, request) ? saved : null;
}

/** Saves the position durably, after the cells that it covers. `of` is the copy's fingerprint. */
export async function savePosition(
  engine: MigrationHost,
  table: string,
  position: Required<PullPosition> & { readonly of: string },
): Promise<void> {
  const value = JSON.stringify(plainOf({ version: VERSION, ...position }));
  await engine.sync();
  await engine.manifest.saveSetting(PREFIX + table, value);
}

/** Returns the existing tables of pulls that have not ended. */
export function unfinishedPulls({ manifest, catalog }: MigrationHost): string[] {
  const names = catalog.userTables().map(({ name }) => name);
  return names.filter((name) => manifest.get('setting', PREFIX + name) !== undefined).sort();
}

/** Returns a function that makes the table's position what it is now, if it has one. */
export function rememberPosition({ manifest }: MigrationHost, table: string): () => Promise<void> {
  const saved = manifest.get('setting', PREFIX + table);
  return async () => {
    if (saved !== undefined) await manifest.saveSetting(saved.name, saved.value);
  };
}

/** Removes the tables' positions, so that no pull resumes them. */
export async function removePositions(
  { manifest }: MigrationHost,
  tables: readonly string[],
): Promise<void> {
  const names = tables.map((table) => PREFIX + table);
  const saved = names.filter((name) => manifest.get('setting', name) !== undefined);
  if (saved.length > 0) await manifest.commit(saved.map((name) => remove('setting', name)));
}
