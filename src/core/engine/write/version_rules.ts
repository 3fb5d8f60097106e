/**
 * The two puts of an indexed column that are refused because of another version of that column.
 * `IndexWriter` applies these rules to a commit, and the check of `cellar load` to a file.
 */
import { equalBytes } from '../../../base/cell/index.ts';
import type { FamilySettings } from '../../../base/model/index.ts';
import type { IndexFault } from '../state/table_indexes.ts';

const TTL_OVERWRITE: IndexFault = {
  way: 'A put with a ttl at the timestamp of the stored value',
  remedy: 'Give the put a later timestamp',
};
const DELETED_PUT: IndexFault = {
  way: 'A put of a deleted version',
  remedy: 'Give it a later timestamp',
};

interface DatedValue<Timestamp> {
  readonly value: Uint8Array;
  readonly ts: Timestamp;
}

/**
 * Returns the fault of a put that expires and has the timestamp of the visible version but another
 * value, or null. The old value could reappear when the put expires. A `ttlMs` of 0 means no TTL.
 */
export function findTtlOverwrite<Timestamp extends number | bigint>(
  visible: DatedValue<Timestamp> | null,
  put: DatedValue<Timestamp> & { readonly ttlMs: number },
): IndexFault | null {
  const overwrites = put.ttlMs > 0 && put.ts === visible?.ts;
  return overwrites && !equalBytes(visible.value, put.value) ? TTL_OVERWRITE : null;
}

/**
 * Returns the fault of a put that is later than the version that stays visible, or null. Such a put
 * is deleted. With KEEP_DELETED_CELLS a flush would keep it in place of the visible version, and
 * uncover an older one.
 */
export function findDeletedPut<Timestamp extends number | bigint>(
  keepDeletedCells: FamilySettings['keepDeletedCells'],
  visible: { readonly ts: Timestamp } | null,
  putTs: Timestamp,
): IndexFault | null {
  const isAbove = visible !== null && putTs > visible.ts;
  return isAbove && keepDeletedCells !== 'FALSE' ? DELETED_PUT : null;
}
