/**
 * The records of a store that is a replication peer. They are manifest settings, in JSON:
 *
 *     pull.follow         Following
 *     pull.copy.TABLE     FollowedCopy; absent if a release without it made the copy
 *     pull.stall.TABLE    Stall, while the table's edits cannot be applied
 */
import type { MigrationHost } from '../../core/engine/index.ts';
import { removeSettingsUnder, settingsUnder } from '../../storage/manifest/index.ts';
import type { ManifestReader } from '../../storage/manifest/index.ts';
import type { CopyPoint, ShippedEdit } from './copy_point.ts';

const NAME = 'pull.follow';
const COPY = 'pull.copy.';
const STALL = 'pull.stall.';

interface HasManifest<Reader = Pick<ManifestReader, 'get'>> {
  readonly manifest: Reader;
}

export interface Following {
  readonly url: string;
  /** Absent in the record of an earlier release. */
  readonly clusterId?: string;
  /** The id of the peer on the cluster. */
  readonly peer: string;
  readonly tables: readonly string[];
  /** The `--follow` address of a pull that has not enabled its peer yet; absent afterwards. */
  readonly copyingFor?: string;
}

export interface FollowedCopy extends CopyPoint {
  /** The local table that holds the copy. */
  readonly tableId: number;
}

/** An edit that the cluster ships again and again, and why it fails. */
export interface Stall extends ShippedEdit {
  readonly cause: string;
  readonly remedy: string;
}

function read({ manifest }: HasManifest, name: string): unknown {
  const text = manifest.get('setting', name)?.value;
  return text === undefined ? null : JSON.parse(text);
}

function save({ manifest }: MigrationHost, name: string, record: object | null): Promise<void> {
  return manifest.saveSetting(name, record === null ? null : JSON.stringify(record));
}

/** Returns null if the store follows no cluster. */
export function readFollowing(store: HasManifest): Following | null {
  return read(store, NAME) as Following | null;
}

export function saveFollowing(engine: MigrationHost, following: Following): Promise<void> {
  return save(engine, NAME, following);
}

/** Removes all the records. */
export async function forgetFollowing({ manifest }: MigrationHost): Promise<void> {
  const edits = [NAME, COPY, STALL].flatMap((prefix) => removeSettingsUnder(manifest, prefix));
  if (edits.length > 0) await manifest.commit(edits);
}

export function readFollowedCopy(store: HasManifest, table: string): FollowedCopy | null {
  return read(store, COPY + table) as FollowedCopy | null;
}

export function saveFollowedCopy(
  engine: MigrationHost,
  table: string,
  copy: FollowedCopy,
): Promise<void> {
  return save(engine, COPY + table, copy);
}

export function readStalls({ manifest }: HasManifest<ManifestReader>): Stall[] {
  return Array.from(settingsUnder(manifest, STALL).values(), (text) => JSON.parse(text) as Stall);
}

/** Saves the table's stall; null removes it. */
export function saveStall(
  engine: MigrationHost,
  table: string,
  stall: Stall | null,
): Promise<void> {
  return save(engine, STALL + table, stall);
}
