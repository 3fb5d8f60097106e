/**
 * The durable state of a push. It is a setting of the store's manifest, `push`, in JSON. A hold of
 * the same name, written in the same commit, keeps the history and the log that a resume needs.
 */
import { plainOf, richOf } from '../backup/index.ts';
import type { RegionServer } from '../engine/index.ts';
import { put, remove } from '../manifest/index.ts';
import type { Edit } from '../manifest/index.ts';
import type { TableSchema } from '../model/index.ts';
import type { CopyPass } from './copy.ts';
import { MigrationException } from './errors.ts';

const NAME = 'push';
const VERSION = 1;

/** A local table at some TSO. */
export interface SourceTable {
  readonly id: number;
  readonly schema: TableSchema;
  readonly familyIds: Readonly<Record<string, number>>;
}

/** A table on the cluster that belongs to this push. */
export interface PushedTable {
  source: SourceTable;
  /** Once `passes` is empty, the cluster has every logged commit up to this TSO. */
  tso: bigint;
  /** False until the cluster's table has been created or emptied for the copy. */
  isPrepared: boolean;
  /** What remains of the copy as of `tso`. */
  passes: CopyPass[];
}

export interface PushState {
  readonly version: number;
  readonly url: string;
  /** The tables asked for; null for all, including those created later. */
  readonly wanted: readonly string[] | null;
  tables: PushedTable[];
  /** The tables that the cut-over has made, or is about to make, READONLY. */
  frozen: string[];
  /** Set when the push is complete. */
  cutoverTso: bigint | null;
}

export const nameOf = ({ source }: PushedTable): string => source.schema.name;

export function newPushState(url: string, wanted: readonly string[] | null): PushState {
  return { version: VERSION, url, wanted, tables: [], frozen: [], cutoverTso: null };
}

/** Returns null if no push was begun. Throws MigrationException for the state of a newer program. */
export function readPushState({ manifest }: RegionServer): PushState | null {
  const text = manifest.get('setting', NAME)?.value;
  if (text === undefined) return null;
  const state = richOf(JSON.parse(text)) as PushState;
  if (state.version === VERSION) return state;
  throw new MigrationException('a newer version of Cellar began this push: continue with that one');
}

/** Returns the edits that save the state. The hold also covers `tso`, for copies yet to begin. */
function buildEdits({ env }: RegionServer, state: PushState, tso: bigint): Edit[] {
  const setting = put('setting', { name: NAME, value: JSON.stringify(plainOf(state)) });
  if (state.cutoverTso !== null) return [setting, remove('hold', NAME)];
  const oldest = state.tables.reduce((min, table) => (table.tso < min ? table.tso : min), tso);
  // The record at `oldest` stays too: it proves to the feed that the log reaches back far enough.
  const hold = { id: NAME, owner: `push to ${state.url}`, tso: oldest - 1n, log: true };
  return [setting, put('hold', { ...hold, createdMs: env.clock.nowMs(), expiresMs: null })];
}

/** Saves the state durably. `tso` is the latest result of `markLog`. */
export function savePushState(server: RegionServer, state: PushState, tso: bigint): Promise<void> {
  return server.manifest.commit(buildEdits(server, state, tso));
}

/**
 * Saves the state with a record in the log, and returns that record's TSO. Every earlier commit is
 * then readable and in the feed, if only as a gap: a record names the unlogged commits before it.
 */
export async function markLog(server: RegionServer, state: PushState): Promise<bigint> {
  const tso = await server.installer.commitControl({ kind: 'push' }, (at) =>
    buildEdits(server, state, at),
  );
  await server.sync();
  return tso;
}

export function removePushState({ manifest }: RegionServer): Promise<void> {
  return manifest.commit([remove('setting', NAME), remove('hold', NAME)]);
}
