/** Names of replicas of regions. With one server a replica is the region itself. */
import { encodedRegionName } from '../../storage/manifest/index.ts';

export interface Replica {
  /** The encoded name of its region. */
  readonly primary: string;
  readonly replicaId: number;
}

/**
 * Parses `<table>,<start key>,<id>_<4 hex digits>.<encoded>.`, given as Latin-1 text. Returns null
 * for any other name.
 */
export function replicaOf(name: string): Replica | null {
  const [, table, key, id, replica] =
    /^([^,]+),(.*),(\d+)_([0-9A-F]{4})\.[0-9a-f]{32}\.$/s.exec(name) ?? [];
  if (table === undefined || key === undefined || replica === undefined) return null;
  const region = { table, startKey: Buffer.from(key, 'latin1'), regionIdMs: Number(id) };
  return { primary: encodedRegionName(region), replicaId: parseInt(replica, 16) };
}
