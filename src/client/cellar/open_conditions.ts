/**
 * After a lost socket, the client repeats its unanswered writes. If such a write reads its row, as
 * a conditional one does, its repeat must not see a write that was called after it.
 *
 * A condition that did not hold leaves no nonce on the server, so its repeat is checked again. But
 * if a later write of its row has been committed, the condition was checked before that. The write
 * is then repeated with a condition that never holds. If its first attempt did commit, its nonce
 * still reports that.
 *
 * Nor does a write leave a nonce if it was refused for what it read, such as an increment of text.
 * A later write may have removed the reason, so it is not repeated after one.
 */
import { mapKeyOf } from '../../base/cell/index.ts';
import type { WriteRequest } from '../../base/calls/index.ts';
import { MUTATE_INCREMENT, isBlind } from '../../base/mutation/index.ts';

/** Returns whether a commit had one of the nonces with these serial numbers. */
export type IsAnyCommitted = (serials: readonly number[]) => Promise<boolean>;

/** A list of the writes of one row. Only the conditions before a write keep it alive. */
interface Write {
  /** 0 if it has no nonce of the connection. */
  readonly serial: number;
  /** It cannot remove the reason of a refusal, so the repeats of a busy counter ask the server nothing. */
  readonly isIncrement: boolean;
  next: Write | null;
}

/** A condition, or another read of a write, that has not been answered. */
export interface OpenCondition {
  readonly key: string;
  readonly write: Write;
  /** The first condition in the call's arguments; null if the write has none. */
  readonly sent: Record<string, unknown> | null;
}

/** The unanswered conditions of one connection. */
export class OpenConditions {
  /** The tables with a unique index, which may refuse any write for what it reads. */
  readonly uniqueTables: Set<string> = new Set();
  readonly #rows = new Map<string, { count: number; last: Write }>();

  /** Records a write. If it reads, it returns what to pass to `close` for each of its rows. */
  add(
    table: string,
    request: WriteRequest,
    serial: number,
    sent: OpenCondition['sent'],
  ): OpenCondition[] {
    const { mutations, conditions } = request;
    const isUnique = this.uniqueTables.has(table);
    const reads = sent !== null || isUnique || !mutations.every(isBlind);
    const open: OpenCondition[] = [];
    if (!reads && this.#rows.size === 0) return open;
    const isIncrement = !isUnique && mutations.every(({ type }) => type === MUTATE_INCREMENT);
    const keys = new Set(
      [...mutations, ...conditions].map(({ row }) => `${table} ${mapKeyOf(row)}`),
    );
    for (const key of keys) {
      const write = { serial, isIncrement, next: null };
      const row = this.#rows.get(key);
      if (row !== undefined) row.last = row.last.next = write;
      if (!reads) continue;
      this.#rows.set(key, { count: (row?.count ?? 0) + 1, last: write });
      open.push({ key, write, sent });
    }
    return open;
  }

  close({ key }: OpenCondition): void {
    if (--this.#rows.get(key)!.count === 0) this.#rows.delete(key);
  }
}

/**
 * Makes the condition of one write fail if a later write has followed it. Returns false if the write
 * was refused, and one has followed it. Throws as `isAnyCommitted` does.
 */
export async function failOvertaken(
  conditions: readonly OpenCondition[],
  isAnyCommitted: IsAnyCommitted,
): Promise<boolean> {
  for (const { write, sent } of conditions) {
    let later = write.next;
    while (sent === null && later?.isIncrement === true) later = later.next;
    if (later === null) continue;
    if (sent === null && (write.serial === 0 || (await isAnyCommitted([write.serial])))) continue;
    const serials: number[] = [];
    for (; later; later = later.next) if (later.serial !== 0) serials.push(later.serial);
    if (serials.length === 0 || !(await isAnyCommitted(serials))) continue;
    if (sent === null) return false;
    for (const name of Object.keys(sent)) if (name !== 'row') delete sent[name];
    sent['filter'] = { type: 'FilterAllFilter' };
  }
  return true;
}
