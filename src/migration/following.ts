/** The record that a store is a replication peer: the manifest setting `pull.follow`, in JSON. */
import type { RegionServer } from '../engine/index.ts';
import { put, remove } from '../manifest/index.ts';
import type { ManifestReader } from '../manifest/index.ts';

const NAME = 'pull.follow';

export interface Following {
  readonly url: string;
  /** The id of the peer on the cluster. */
  readonly peer: string;
  readonly tables: readonly string[];
  /** The `--follow` address of a pull that has not enabled its peer yet; absent afterwards. */
  readonly copyingFor?: string;
}

/** Returns null if the store follows no cluster. */
export function readFollowing({
  manifest,
}: {
  readonly manifest: ManifestReader;
}): Following | null {
  const text = manifest.get('setting', NAME)?.value;
  return text === undefined ? null : (JSON.parse(text) as Following);
}

/** Saves the record durably; null removes it. */
export function saveFollowing(
  { manifest }: RegionServer,
  following: Following | null,
): Promise<void> {
  if (following === null) return manifest.commit([remove('setting', NAME)]);
  return manifest.commit([put('setting', { name: NAME, value: JSON.stringify(following) })]);
}
