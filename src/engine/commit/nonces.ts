/**
 * Nonces make a repeated request harmless: the first with a nonce runs, a repeat waits for it and answers as a read as
 * of its commit (HBase: ServerNonceManager). Kept for 30 minutes, also over a restart: they stand in the log's records.
 * Of more than one and a half million within that time the oldest may go sooner (nonce_table.ts).
 */
import { toError } from '../../io/index.ts';
import { mapKeyOf, u64 } from '../../cell/index.ts';
import { put, remove } from '../../manifest/index.ts';
import type { Edit, NoncesRecord } from '../../manifest/index.ts';
import { SnapshotTooOld } from '../../model/index.ts';
import { NONCE_RECORD_SIZE, NONCE_SIZE, NonceTable } from './nonce_table.ts';

export const NONCE_KEPT_MS: number = 30 * 60 * 1000;
const TSO_LOGICAL_BITS = 18n;

/**
 * What a repeat answers: a read as of its commit or, where that moment is no longer kept, of now. A refusal would tell its client
 * that nothing was written.
 */
export async function readRepeated<T>(
  tso: bigint,
  read: (at: { readonly asOf?: bigint }) => Promise<T>,
): Promise<T> {
  try {
    return await read({ asOf: tso });
  } catch (error) {
    if (!(error instanceof SnapshotTooOld)) throw error;
    return read({});
  }
}

export class Nonces {
  readonly #nowMs: () => number;
  readonly #committed: NonceTable;
  /** For each nonce that is under way and not committed, the last request in its line; it settles when it has its answer. */
  readonly #running = new Map<string, Promise<unknown>>();
  #newestTso = 0n;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
    this.#committed = new NonceTable(nowMs() >>> 0);
  }

  get size(): number {
    return this.#committed.count;
  }

  /** Found in the log by recovery, which may go back behind the checkpoint: committed with `tso`. */
  recovered(nonce: Uint8Array, tso: bigint): void {
    if (tso > this.#newestTso && tso >= this.#oldestKept()) this.committed(nonce, tso);
  }

  /**
   * The edits that bring the manifest's records, `kept`, up to the commits at or below `upTo`, so that their nonces outlive the log's
   * segments: each nonce is written once, and goes with its record. Those commits must be on the disk: a nonce that is remembered
   * for a commit that power has taken would answer its repeat, and nothing would be written.
   */
  checkpoint(kept: readonly NoncesRecord[], upTo: bigint): Edit<'nonces'>[] {
    const table = this.#committed;
    table.dropBelow(this.#oldestKept());
    const { oldest } = table;
    const gone = kept.filter(({ asOfTso }) => oldest === null || asOfTso < oldest);
    const added = table
      .between((kept.at(-1)?.asOfTso ?? 0n) + 1n, upTo)
      .map((body) => put('nonces', { asOfTso: u64(body, body.length - 8), body }));
    return [...gone.map(({ asOfTso }) => remove('nonces', asOfTso)), ...added];
  }

  /** Takes the manifest's records, the oldest first, before the log is replayed. */
  restore(kept: Iterable<NoncesRecord>): void {
    const oldest = this.#oldestKept();
    for (const { body } of kept) {
      for (let at = 0; at + NONCE_RECORD_SIZE <= body.length; at += NONCE_RECORD_SIZE) {
        const tso = u64(body, at + NONCE_SIZE);
        // Records of earlier versions each began with the oldest nonce.
        if (tso < oldest || tso <= this.#newestTso) continue;
        this.committed(body.subarray(at, at + NONCE_SIZE), tso);
      }
    }
  }

  /** The commit with this nonce was made, at this TSO: told in the commit's step, whatever becomes of its answer. */
  committed(nonce: Uint8Array, tso: bigint): void {
    if (this.#committed.isAtChunkEnd) this.#committed.dropBelow(this.#oldestKept());
    this.#committed.add(nonce, tso);
    if (tso > this.#newestTso) this.#newestTso = tso;
  }

  /**
   * Runs `first` if the nonce is new. Otherwise waits for the first request and, if it committed, gives `repeat` of its
   * TSO, even if its answer failed; if it wrote nothing, the repeat runs as a first.
   */
  once<T>(
    nonce: Uint8Array,
    first: () => Promise<T>,
    repeat: (tso: bigint) => Promise<T>,
  ): Promise<T> {
    try {
      const tso = this.#committed.get(nonce);
      if (tso !== null) return repeat(tso);
      const before = this.#running.size === 0 ? undefined : this.#running.get(mapKeyOf(nonce));
      if (before === undefined) return this.#runFirst(nonce, first);
      // Each waits for the one before it only: were all woken by every failure, n repeats would cost n² waits.
      const inTurn = (): Promise<T> => {
        const committed = this.#committed.get(nonce);
        return committed === null ? first() : repeat(committed);
      };
      // Of the failure of the one before, its own caller hears.
      return this.#lineUp(nonce, before.then(inTurn, inTurn));
    } catch (error) {
      return Promise.reject(toError(error));
    }
  }

  #runFirst<T>(nonce: Uint8Array, first: () => Promise<T>): Promise<T> {
    const answer = first();
    // Most have committed by now, and nobody has to wait for the answer.
    return this.#committed.get(nonce) === null ? this.#lineUp(nonce, answer) : answer;
  }

  #lineUp<T>(nonce: Uint8Array, answer: Promise<T>): Promise<T> {
    const key = mapKeyOf(nonce);
    const ended: Promise<T> = answer.finally(() => {
      if (this.#running.get(key) === ended) this.#running.delete(key);
    });
    this.#running.set(key, ended);
    return ended;
  }

  #oldestKept(): bigint {
    return BigInt(Math.floor(this.#nowMs()) - NONCE_KEPT_MS) << TSO_LOGICAL_BITS;
  }
}
