/** The durability of a commit, and the options object that carries it. */
import type { MutationBuffer } from '../../../storage/region/index.ts';
import type { CommitOptions } from './commit_queue.ts';
import type { TableState } from '../state/table_state.ts';
import type { Timing } from './row_times.ts';

/**
 * Returns the durability of one mutation, whose cells are those of `buffer` from index `from` on:
 * the requested one or, without a request (0), the strongest among the families written. A family
 * without a setting has `byDefault`. A commit of several mutations takes the strongest of their
 * results, so a weak request never weakens another mutation (HBase: HRegion#getEffectiveDurability).
 */
export function chooseDurability(
  table: TableState,
  buffer: MutationBuffer,
  from: number,
  requested: number,
  byDefault: number,
): number {
  if (requested !== 0) return requested;
  let durability = 0;
  let last = -1;
  for (let i = from; i < buffer.count; i++) {
    const family = buffer.family[i]!;
    if (family === last) continue;
    last = family;
    durability = Math.max(durability, table.familyDurability[family]! || byDefault);
  }
  return durability;
}

/** Makes commit options. Commits without a nonce share one object per durability and timing. */
export class SharedOptions {
  /** The latest object of each durability. */
  readonly #last: CommitOptions[] = [];

  of(durability: number, timing: Timing, nonce: Uint8Array | null = null): CommitOptions {
    if (nonce !== null) return { durability, nonce, label: null, timing };
    const last = this.#last[durability];
    if (last !== undefined && last.timing === timing) return last;
    const options = { durability, nonce: null, label: null, timing };
    this.#last[durability] = options;
    return options;
  }
}
