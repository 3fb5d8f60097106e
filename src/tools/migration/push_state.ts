/**
 * The durable state of a push. It is a setting of the store's manifest, `push`, in JSON. A hold of
 * the same name, written in the same commit, keeps the history and the log that a resume needs.
 */
import { plainOf, richOf } from '../../base/codec/index.ts';
import type { MigrationHost } from '../../core/engine/index.ts';
import { put, remove } from '../../storage/manifest/index.ts';
import type { Edit } from '../../storage/manifest/index.ts';
import type { TableSchema } from '../../base/model/index.ts';
import type { CopyPass } from './copy.ts';
import { MigrationException } from './errors.ts';
import type { RegionSample } from './identity.ts';
import { familyNames } from './schemas.ts';

const NAME = 'push';
const VERSION = 2;

/** A local table at some TSO. */
export interface SourceTable {
  readonly id: number;
  readonly schema: TableSchema;
  readonly familyIds: Readonly<Record<string, number>>;
}

/** A local table that is being pushed, or was. */
export interface PushedTable {
  source: SourceTable;
  /** Once `passes` is empty, the cluster has every logged commit up to this TSO. */
  tso: bigint;
  /** False until the cluster's table has been created or emptied for the copy. */
  isPrepared: boolean;
  /** What remains of the copy as of `tso`. */
  passes: CopyPass[];
  /** The regions of the cluster's table when it was last seen to be this push's own; else null. */
  regions: RegionSample | null;
  /** Every family that the push has given the cluster's table, or is about to. */
  families: string[];
  /** The cut-over has made, or is about to make, the local table READONLY. */
  isFrozen: boolean;
  /** Set when the table's push is complete. The cluster's table is then no longer the push's. */
  cutoverTso: bigint | null;
}

export interface PushState {
  readonly version: number;
  /** Random. The cluster's tables that belong to this push carry it as an attribute. */
  readonly id: string;
  readonly url: string;
  /** Null until a run has found that it may change the cluster. */
  clusterId: string | null;
  tables: PushedTable[];
  /** The cluster's snapshots of the tables that were replaced. */
  readonly snapshots: string[];
}

/** Version 1 knew the cluster and its tables by name alone, and had one cut-over for all. */
interface FirstState {
  readonly version: 1;
  readonly url: string;
  readonly tables: readonly Pick<PushedTable, 'source' | 'tso' | 'isPrepared' | 'passes'>[];
  readonly frozen: readonly string[];
  readonly cutoverTso: bigint | null;
}

export const nameOf = ({ source }: Pick<PushedTable, 'source'>): string => source.schema.name;

export function newPushState({ env }: MigrationHost, url: string): PushState {
  const id = Buffer.from(env.random.bytes(16)).toString('hex');
  return { version: VERSION, id, url, clusterId: null, tables: [], snapshots: [] };
}

/** Returns null if no push was begun. Throws MigrationException for the state of a newer program. */
export function readPushState(engine: MigrationHost): PushState | null {
  const text = engine.manifest.get('setting', NAME)?.value;
  if (text === undefined) return null;
  const state = richOf(JSON.parse(text)) as { readonly version: number };
  if (state.version === VERSION) return state as PushState;
  if (state.version === 1) return upgrade(engine, state as FirstState);
  throw new MigrationException('a newer version of Cellar began this push: continue with that one');
}

function upgrade(
  engine: MigrationHost,
  { url, tables, frozen, cutoverTso }: FirstState,
): PushState {
  const upgraded = tables.map((table) => {
    const isFrozen = frozen.includes(nameOf(table));
    return {
      ...table,
      regions: null,
      families: familyNames(table.source.schema),
      isFrozen,
      cutoverTso,
    };
  });
  return { ...newPushState(engine, url), tables: upgraded };
}

/** Returns the edits that save the state. The hold also covers `more`, for copies yet to begin. */
function buildEdits({ env }: MigrationHost, state: PushState, ...more: bigint[]): Edit[] {
  const setting = put('setting', { name: NAME, value: JSON.stringify(plainOf(state)) });
  const unfinished = state.tables.filter(({ cutoverTso }) => cutoverTso === null);
  const needed = [...unfinished.map(({ tso }) => tso), ...more];
  if (needed.length === 0) return [setting, remove('hold', NAME)];
  const oldest = needed.reduce((a, b) => (a < b ? a : b));
  // The record at `oldest` stays too: it proves to the feed that the log reaches back far enough.
  const hold = { id: NAME, owner: `push to ${state.url}`, tso: oldest - 1n, log: true };
  return [setting, put('hold', { ...hold, createdMs: env.clock.nowMs(), expiresMs: null })];
}

/** Saves the state durably. A push without tables is forgotten. */
export function savePushState(engine: MigrationHost, state: PushState): Promise<void> {
  if (state.tables.length === 0) return removePushState(engine);
  return engine.manifest.commit(buildEdits(engine, state));
}

/**
 * Saves the state with a record in the log, and returns that record's TSO. Every earlier commit is
 * then readable and in the feed, if only as a gap: a record names the unlogged commits before it.
 */
export async function markLog(engine: MigrationHost, state: PushState): Promise<bigint> {
  const tso = await engine.installer.commitControl({ kind: 'push' }, (at) =>
    buildEdits(engine, state, at),
  );
  await engine.sync();
  return tso;
}

export function removePushState({ manifest }: MigrationHost): Promise<void> {
  return manifest.commit([remove('setting', NAME), remove('hold', NAME)]);
}
