/**
 * The rule by which a push or a pull removes cells: it takes a snapshot first, unless it has proved
 * that it wrote them itself. A table is disabled before that snapshot, so that no write is
 * acknowledged between the snapshot and the truncation or drop.
 */
import { mapKeyOf } from '../../base/cell/index.ts';
import type { RawCell } from '../../client/index.ts';
import { whileDisabled } from '../../base/model/index.ts';
import type { Cell, PortableConnection } from '../../base/model/index.ts';
import { among } from './compare.ts';

export interface Removal {
  /** Asked once the table takes no more writes: whether all its cells are proved to be a copy. */
  readonly isOwn: () => boolean | Promise<boolean>;
  /** Records the snapshot's name, before the cells go. */
  readonly onSnapshot: (name: string) => unknown;
  /** Truncates, drops or restores the disabled table. */
  readonly remove: () => Promise<void>;
}

/** Removes all cells of a table by the rule. If a step throws, the table is enabled as before. */
export function removeCells(
  db: PortableConnection,
  table: string,
  { isOwn, onSnapshot, remove }: Removal,
): Promise<void> {
  return whileDisabled(db.admin, table, async () => {
    if (!(await isOwn())) await onSnapshot(await snapshotBeforeReplacing(db, table));
    await remove();
  });
}

/** Takes a snapshot of a table that is about to lose cells, and returns its name. */
export async function snapshotBeforeReplacing(
  { admin }: PortableConnection,
  table: string,
): Promise<string> {
  const taken = new Set((await admin.listSnapshots()).map(({ name }) => name));
  const nameAt = (count: number): string => `${table.replace(':', '.')}-replaced-${count}`;
  let count = 1;
  while (taken.has(nameAt(count))) count++;
  await admin.snapshot(nameAt(count), table);
  return nameAt(count);
}

/** Returns a function that picks the cells which writing `incoming` may overwrite or delete. */
export function endangeredBy(incoming: readonly RawCell[]): (present: readonly Cell[]) => Cell[] {
  const familyOf = ({ row, family }: RawCell): string => `${row.length} ${mapKeyOf(row)}${family}`;
  const columnOf = (cell: RawCell): string => `${familyOf(cell)}:${mapKeyOf(cell.qualifier)}`;
  const newest = new Map<string, bigint>();
  for (const cell of incoming) {
    const key = cell.type.startsWith('DeleteFamily') ? familyOf(cell) : columnOf(cell);
    if (cell.ts > (newest.get(key) ?? -1n)) newest.set(key, cell.ts);
  }
  const isReached = (cell: Cell): boolean =>
    [familyOf(cell), columnOf(cell)].some((key) => cell.ts <= (newest.get(key) ?? -1n));
  const isRewritten = among(incoming.filter(({ type }) => type === 'Put'));
  return (present) => present.filter((cell) => isReached(cell) && !isRewritten(cell));
}
