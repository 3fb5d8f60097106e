/** Level's writes as commits. */
import type { Durability, Mutation, Table } from '../index.ts';
import { COLUMN, nameOf, toRow } from './entries.ts';

/** The option of writes that `classic-level` has. */
export interface SyncOption {
  /** Resolves the write only when it is on the disk. Default false. */
  readonly sync?: boolean | undefined;
}

export type Write = { type: 'put'; key: Buffer; value: Buffer } | { type: 'del'; key: Buffer };

export async function putEntry(
  table: Table,
  key: Buffer,
  value: Buffer,
  options: SyncOption,
): Promise<void> {
  await table.put(toRow(key), { [COLUMN]: value }, durabilityOf(options));
}

export async function deleteEntry(table: Table, key: Buffer, options: SyncOption): Promise<void> {
  await table.delete(toRow(key), durabilityOf(options));
}

/** Commits the writes, of which there is at least one, atomically. */
export async function writeBatch(
  table: Table,
  writes: readonly Write[],
  options: SyncOption,
): Promise<void> {
  const spec = durabilityOf(options);
  const mutations = resolveRepeats(writes).map((write): Mutation => {
    const row = toRow(write.key);
    return write.type === 'put'
      ? { put: row, values: { [COLUMN]: write.value }, options: spec }
      : { delete: row, spec };
  });
  await table.mutateRows(mutations);
}

/**
 * Returns writes in which each key's last one wins. In `mutateRows` the last of two puts does, but a
 * delete hides a put whatever their order.
 */
function resolveRepeats(writes: readonly Write[]): readonly Write[] {
  if (writes.every(({ type }) => type === writes[0]!.type)) return writes;
  return [...new Map(writes.map((write) => [nameOf(write.key), write])).values()];
}

/** Returns the options of a put or delete, or undefined for the store's default durability. */
export const durabilityOf = ({ sync }: SyncOption): { durability: Durability } | undefined =>
  sync ? { durability: 'FSYNC_WAL' } : undefined;
