/**
 * Keeps a repeated `checkAndMutate` from seeing a write that was called after it.
 *
 * A condition that did not hold leaves no nonce behind, so its repeat is checked again. But if a later
 * write of its row has been committed, the condition was checked before that. It is then repeated as
 * one that never holds, and its own nonce still reports a first run that has committed.
 */
import { mapKeyOf } from '../../cell/index.ts';
import type { WriteRequest } from '../../front/index.ts';
import type { Nonce } from '../../model/index.ts';

/** Returns whether a commit had one of these nonces. */
export type IsAnyCommitted = (nonces: readonly Nonce[]) => Promise<boolean>;

/** A list of the writes of one row. Only the conditions before a write keep it alive. */
interface Write {
  readonly nonce: Nonce | undefined;
  next: Write | null;
}

/** A condition that has not been answered. */
export interface OpenCondition {
  readonly key: string;
  readonly write: Write;
  /** The condition in the call's arguments. */
  readonly sent: Record<string, unknown>;
}

/** The unanswered conditions of one connection. */
export class OpenConditions {
  readonly #rows = new Map<string, { count: number; last: Write }>();

  /** Records a write. If it has a condition, `sent`, it returns what to pass to `close`. */
  add(
    table: string,
    { mutations }: WriteRequest,
    nonce: Nonce | undefined,
    sent: OpenCondition['sent'] | null,
  ): OpenCondition | null {
    if (sent === null && this.#rows.size === 0) return null;
    const keys = new Set(mutations.map(({ row }) => `${table} ${mapKeyOf(row)}`));
    for (const key of keys) {
      const write = { nonce, next: null };
      const row = this.#rows.get(key);
      if (row !== undefined) row.last = row.last.next = write;
      if (sent === null) continue;
      this.#rows.set(key, { count: (row?.count ?? 0) + 1, last: write });
      return { key, write, sent };
    }
    return null;
  }

  close({ key }: OpenCondition): void {
    if (--this.#rows.get(key)!.count === 0) this.#rows.delete(key);
  }
}

/** Makes those of the conditions fail that a later write has followed. Throws as the test does. */
export async function failOvertaken(
  conditions: readonly OpenCondition[],
  isAnyCommitted: IsAnyCommitted,
): Promise<void> {
  for (const { write, sent } of conditions) {
    const nonces: Nonce[] = [];
    for (let later = write.next; later; later = later.next)
      if (later.nonce) nonces.push(later.nonce);
    if (nonces.length === 0 || !(await isAnyCommitted(nonces))) continue;
    for (const name of Object.keys(sent)) delete sent[name];
    sent['filter'] = { type: 'FilterAllFilter' };
  }
}
