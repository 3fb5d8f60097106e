/**
 * A repair may find orphan files that a large transaction has staged. This reads the transaction
 * status table to learn whether that transaction committed. The table's layout is in
 * core/two_phase/ledger.ts.
 *
 * A file does not name its transaction, so the two are matched by time and cell count. All files of
 * one transaction have the same creation time, which lies between its begin and its prepare.
 * Together they have as many cells as the transaction.
 */
import { ROW_AT, rowLengthAt, u32, u64, valueAtOf } from '../../../base/cell/index.ts';

/** The row of a transaction is `i` and its id. */
const ID_ROW = 0x69;
const ID_ROW_LENGTH = 9;

/** The fields of a transaction's record that matter here. */
interface Status {
  readonly id: string;
  readonly state: string;
  readonly isStaged: boolean;
  readonly cells: number;
  readonly createdMs: number;
  readonly preparedMs: number | null;
  readonly finishedMs: number | null;
}

export class Decisions {
  readonly #staged = new Map<bigint, Status>();
  readonly #commitTsos = new Map<bigint, bigint>();

  /** Takes the KeyValue at `at`. Returns whether it is the record of a transaction. */
  note(buf: Uint8Array, at: number): boolean {
    const rowAt = at + ROW_AT;
    if (rowLengthAt(buf, at) !== ID_ROW_LENGTH || buf[rowAt] !== ID_ROW) return false;
    const id = u64(buf, rowAt + 1);
    const valueAt = valueAtOf(buf, at);
    const value = Buffer.from(buf.subarray(valueAt, valueAt + u32(buf, at + 4)));
    // The family's length, the family and the qualifier stand before timestamp and type.
    const column = Buffer.from(buf.subarray(rowAt + ID_ROW_LENGTH, valueAt - 9)).toString();
    if (column === '\x01rt' && value.length === 8) this.#commitTsos.set(id, u64(value, 0));
    const status = column === '\x01rs' ? parseStatus(value, id) : null;
    const isDecided = (this.#staged.get(id)?.finishedMs ?? null) !== null;
    if (status?.isStaged === true && !isDecided) this.#staged.set(id, status);
    return status !== null;
  }

  /**
   * Returns the commit's TSO or `aborted` for staged files that were created at `createdMs` and
   * have `cells` together. Returns null unless exactly one decided transaction fits.
   */
  outcomeOf(files: { createdMs: number; cells: number }): bigint | 'aborted' | null {
    const fitting = [...this.#staged].filter(
      ([, { cells, createdMs, preparedMs, finishedMs }]) =>
        cells === files.cells &&
        createdMs <= files.createdMs &&
        files.createdMs <= (preparedMs ?? finishedMs ?? Infinity),
    );
    if (fitting.length !== 1) return null;
    const [id, { state }] = fitting[0]!;
    return state === 'ABORTED' ? 'aborted' : this.commitTsoOf(id);
  }

  /** Returns null unless the transaction is staged, and known to be rolled back. */
  abortedMsOf(id: bigint): number | null {
    const status = this.#staged.get(id);
    return status?.state === 'ABORTED' ? status.finishedMs : null;
  }

  /** Returns null unless the transaction is staged, and known to be committed. */
  commitTsoOf(id: bigint): bigint | null {
    return this.#staged.get(id)?.state === 'COMMITTED' ? (this.#commitTsos.get(id) ?? null) : null;
  }
}

/** Returns null for any other value: the cell may be one of a user's table. */
function parseStatus(value: Buffer, id: bigint): Status | null {
  try {
    const status = JSON.parse(value.toString()) as Status;
    return status.id === String(id) && typeof status.isStaged === 'boolean' ? status : null;
  } catch {
    return null;
  }
}
