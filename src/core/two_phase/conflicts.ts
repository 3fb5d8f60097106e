/**
 * Checks for conflicts at a prepare or a one-phase commit. A snapshot or serializable transaction
 * conflicts with commits to its rows since its start, and with prepared transactions that write
 * them. A blind transaction only waits for write intents.
 *
 * The commit step cannot read files, so `look` reads them before it. `confirm` then checks in the
 * step what has happened since, and asks for another `look` if the memstores cannot tell.
 */
import { highOf, lowOf, rowIn } from '../../base/cell/index.ts';
import type { TransactionHost, TableRows } from '../engine/index.ts';
import { ConflictTest, isIntended, rowSetOf } from '../engine/index.ts';
import { TransactionException } from '../../base/model/index.ts';
import type { CellGroup } from './cells.ts';
import type { Registry } from './registry.ts';
import type { Txn } from './txn.ts';
import { findOverlap, readStagedRows } from './written_rows.ts';

export class Conflict extends Error {
  readonly refusal: TransactionException;
  constructor(txn: Txn, why: string) {
    super(why);
    const text = `transaction ${txn.facts.label} conflicts: ${why}`;
    this.refusal = new TransactionException('TXN_CONFLICT', text, { status: txn.status() });
  }
}

/** Thrown in the commit step to make the caller retry, after `gate` if there is one. */
export class LookAgain extends Error {
  readonly gate: Promise<void> | null;
  constructor(gate: Promise<void> | null = null) {
    super('things have changed since the last look');
    this.gate = gate;
  }
}

/** Serves one prepare or commit. */
export class ConflictCheck {
  readonly #engine: TransactionHost;
  readonly #registry: Registry;
  readonly #txn: Txn;
  /** Prepared transactions that write none of its rows. */
  readonly #disjoint = new Set<Txn>();
  #test: ConflictTest | null = null;

  constructor(deps: { readonly engine: TransactionHost; readonly registry: Registry }, txn: Txn) {
    this.#engine = deps.engine;
    this.#registry = deps.registry;
    this.#txn = txn;
  }

  /** Throws Conflict and RowLockedByTransaction. */
  async look(): Promise<void> {
    for (let wait = this.#testPrepared(); wait !== null; wait = this.#testPrepared()) await wait();
    if (this.#txn.isBlind) return;
    await readStagedRows(this.#engine, this.#txn);
    await this.#testWrites();
  }

  /** Runs in the commit step. Throws Conflict and LookAgain. */
  confirm(): void {
    if (this.#testPrepared() !== null) throw new LookAgain();
    const wait = this.#txn.isBlind ? null : this.#testWrites();
    if (wait === null) return;
    // If the read fails, the next look repeats it and throws its error.
    throw new LookAgain(wait.catch(() => undefined));
  }

  /**
   * Returns null if no prepared transaction is in the way, or else a function to await before the
   * next call. Throws Conflict.
   */
  #testPrepared(): (() => Promise<void>) | null {
    const txn = this.#txn;
    for (const other of this.#registry.all()) {
      if (other.state !== 'PREPARED' || (txn.isBlind && other.isBlind)) continue;
      if (other.corrupt !== null || this.#disjoint.has(other)) continue;
      const overlap = findOverlap(this.#engine, txn, other);
      if (overlap === null) {
        this.#disjoint.add(other);
        continue;
      }
      if ('unread' in overlap)
        return () => readStagedRows(this.#engine, overlap.owner, [overlap.unread]);
      const table = this.#engine.catalog.byId(overlap.tableId);
      if (table === undefined) continue;
      if (!txn.isBlind) {
        throw new Conflict(txn, `a row of ${table.name} is prepared by ${other.facts.label}`);
      }
      if (isIntended(table, overlap.row)) return () => table.intents!.free(overlap.row);
    }
    return null;
  }

  /** Returns as `ConflictTest#update` does. Throws Conflict. */
  #testWrites(): Promise<void> | null {
    if (this.#test === null) {
      const since = this.#txn.facts.startTso ?? 0n;
      this.#test = new ConflictTest(this.#engine, this.#written(), highOf(since), lowOf(since));
    }
    const wait = this.#test.update();
    const [table] = this.#test.found.keys();
    if (wait !== null || table === undefined) return wait;
    throw new Conflict(this.#txn, `a row of ${table.name} was written since its start`);
  }

  #written(): TableRows {
    const { catalog } = this.#engine;
    const written: TableRows = new Map();
    for (const group of this.#txn.groups) {
      const table = catalog.byId(group.tableId);
      if (table === undefined) continue;
      for (const row of rowsOfGroup(group)) rowSetOf(written, table).add(row);
    }
    // A range costs as much as others have written into it, however many rows the load has.
    for (const [{ tableId }, chunks] of this.#txn.stagedRows) {
      const table = catalog.byId(tableId);
      if (table === undefined) continue;
      for (const only of chunks) {
        const to = Buffer.concat([only.last], only.last.length + 1);
        rowSetOf(written, table).ranges.push({ from: only.first, to, only });
      }
    }
    return written;
  }
}

/** Each row of a sorted group once, as views. */
export function rowsOfGroup({ buf, at }: CellGroup): Uint8Array[] {
  const rows: Uint8Array[] = [];
  let last: Uint8Array = new Uint8Array(0);
  for (const cellAt of at) {
    const row = rowIn(buf, cellAt);
    if (rows.length > 0 && Buffer.compare(row, last) === 0) continue;
    rows.push(row);
    last = row;
  }
  return rows;
}
