/**
 * The rule for calls beside `tx`. Two are probable mistakes: a write beside `tx` to a table that `tx`
 * uses, and a write through `tx` to a row that was read only beside it. Work that never uses `tx` is
 * taken to have meant it for the tables that it both reads and writes.
 */
import { mapKeyOf, toStringBinary } from '../cell/index.ts';
import type { Mistakes, ScanSpec } from '../model/index.ts';

/** How one run of a transaction's work has used one table. Its methods throw under `strict`. */
export class TableUses {
  readonly #table: string;
  readonly #mistakes: Mistakes;
  #isInTx = false;
  /** The name of a method that has written beside `tx`. */
  #besideWrite: string | null = null;
  readonly #readBeside = new Set<string>();
  readonly #readInTx = new Set<string>();
  /** An empty `to` is the table's end. */
  readonly #scannedInTx: { from: string; to: string }[] = [];

  constructor(table: string, mistakes: Mistakes) {
    this.#table = table;
    this.#mistakes = mistakes;
  }

  get isInTx(): boolean {
    return this.#isInTx;
  }

  /** Notes that the work has ended without any use of `tx`. */
  endWithoutTx(): void {
    if (this.#besideWrite !== null && this.#readBeside.size > 0)
      this.#reportWrite(this.#besideWrite);
  }

  readBeside(row: Uint8Array): void {
    this.#readBeside.add(mapKeyOf(row));
  }

  writeBeside(method: string): void {
    if (this.#isInTx) this.#reportWrite(method);
    else this.#besideWrite = method;
  }

  useInTx(): void {
    // Under `strict`, each later call is refused too, so that the transaction cannot go on.
    if (this.#besideWrite !== null) this.#reportWrite(this.#besideWrite);
    this.#besideWrite = null;
    this.#isInTx = true;
  }

  readInTx(row: Uint8Array): void {
    this.#readInTx.add(mapKeyOf(row));
  }

  scanInTx({ from, to }: Pick<ScanSpec, 'from' | 'to'>): void {
    this.#scannedInTx.push({ from: mapKeyOf(from), to: mapKeyOf(to) });
  }

  writeInTx(row: Uint8Array): void {
    if (this.#readBeside.size === 0) return;
    const key = mapKeyOf(row);
    if (!this.#readBeside.has(key) || this.#readInTx.has(key)) return;
    if (this.#scannedInTx.some(({ from, to }) => from <= key && (to === '' || key < to))) return;
    const text = `A transaction writes row '${toStringBinary(row)}' of table ${this.#table}, which its work has read only beside tx, so it can overwrite a concurrent update`;
    this.#mistakes.report('CELLAR_READ_BESIDE_TX', text, { table: this.#table });
  }

  #reportWrite(method: string): void {
    const text = `A transaction's work uses table ${this.#table}, and calls ${method} on it beside tx. That write is not rolled back, and is repeated after a conflict`;
    this.#mistakes.report('CELLAR_WRITE_BESIDE_TX', text, { table: this.#table });
  }
}
