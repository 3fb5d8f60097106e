/**
 * Checks for conflicts at a prepare or a one-phase commit. A snapshot transaction conflicts with
 * commits to its rows since its start, and with prepared transactions that write them. A blind
 * transaction only waits for write intents.
 *
 * The commit step cannot read files, so `look` reads them before it. `confirm` then checks in the
 * step what has happened since, and asks for another `look` if the memstores cannot tell.
 */
import { ROW_AT, compareBytes, compareRanges, highOf, lowOf, u16 } from '../cell/index.ts';
import type { TransactionHost, TableRows, TableState } from '../engine/index.ts';
import { ConflictTest, isIntended, rowSetOf } from '../engine/index.ts';
import { TransactionException } from '../model/index.ts';
import type { CellGroup } from './cells.ts';
import type { Registry } from './registry.ts';
import type { Txn } from './txn.ts';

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

interface TableRow {
  readonly table: TableState;
  readonly row: Uint8Array;
}

/** Serves one prepare or commit. */
export class ConflictCheck {
  readonly #engine: TransactionHost;
  readonly #registry: Registry;
  readonly #txn: Txn;
  #test: ConflictTest | null = null;

  constructor(deps: { readonly engine: TransactionHost; readonly registry: Registry }, txn: Txn) {
    this.#engine = deps.engine;
    this.#registry = deps.registry;
    this.#txn = txn;
  }

  /** Throws Conflict and RowLockedByTransaction. */
  async look(): Promise<void> {
    if (this.#txn.facts.isolation !== 'snapshot') {
      for (const { table, row } of this.#intendedRows()) await table.intents!.free(row);
      return;
    }
    await this.#testWrites();
  }

  /** Runs in the commit step. Throws Conflict and LookAgain. */
  confirm(): void {
    if (this.#txn.facts.isolation !== 'snapshot') {
      if (this.#intendedRows().next().done !== true) throw new LookAgain();
      return;
    }
    const prepared = [...this.#registry.all()].filter(({ state }) => state === 'PREPARED');
    for (const { table, row } of this.#rows()) {
      const other = prepared.find((one) => mayWrite(one, table.id, row));
      if (other !== undefined) {
        throw new Conflict(this.#txn, `a row of ${table.name} is prepared by ${other.facts.label}`);
      }
    }
    const wait = this.#testWrites();
    if (wait === null) return;
    // If the read fails, the next look repeats it and throws its error.
    throw new LookAgain(wait.catch(() => undefined));
  }

  /** Returns as `ConflictTest#update` does. Throws Conflict. */
  #testWrites(): Promise<void> | null {
    if (this.#test === null) {
      const written: TableRows = new Map();
      for (const { table, row } of this.#rows()) rowSetOf(written, table).add(row);
      const since = this.#txn.facts.startTso ?? 0n;
      this.#test = new ConflictTest(this.#engine, written, highOf(since), lowOf(since));
    }
    const wait = this.#test.update();
    const [table] = this.#test.found.keys();
    if (wait !== null || table === undefined) return wait;
    throw new Conflict(this.#txn, `a row of ${table.name} was written since its start`);
  }

  *#rows(): Generator<TableRow> {
    for (const group of this.#txn.groups) {
      const table = this.#engine.catalog.byId(group.tableId);
      if (table === undefined) continue;
      for (const row of rowsOfGroup(group)) yield { table, row };
    }
  }

  /** Yields its rows that have a write intent. Staged files count by their key ranges. */
  *#intendedRows(): Generator<TableRow> {
    const { catalog } = this.#engine;
    const { touched, staged } = this.#txn;
    if (![...touched.keys()].some((id) => (catalog.byId(id)?.intents?.size ?? 0) > 0)) return;
    for (const { tableId, firstRow, lastRow } of staged?.files ?? []) {
      const table = catalog.byId(tableId);
      if (table === undefined || firstRow === null || lastRow === null) continue;
      for (const row of table.intents?.within(firstRow, lastRow) ?? []) yield { table, row };
    }
    for (const one of this.#rows()) if (isIntended(one.table, one.row)) yield one;
  }
}

/** Returns whether the transaction may write the row. Staged files count by their key ranges. */
function mayWrite(txn: Txn, tableId: number, row: Uint8Array): boolean {
  if (!txn.touched.has(tableId)) return false;
  const inFiles = (txn.staged?.files ?? []).some(
    ({ tableId: id, firstRow, lastRow }) =>
      id === tableId &&
      firstRow !== null &&
      lastRow !== null &&
      compareBytes(row, firstRow) >= 0 &&
      compareBytes(row, lastRow) <= 0,
  );
  return inFiles || txn.groups.some((group) => group.tableId === tableId && holdsRow(group, row));
}

/** Whether the group, which is sorted, has a cell of the row. */
function holdsRow({ buf, at }: CellGroup, row: Uint8Array): boolean {
  let low = 0;
  let high = at.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    const cellAt = at[middle]!;
    const length = u16(buf, cellAt + 8);
    const order = compareRanges(buf, cellAt + ROW_AT, length, row, 0, row.length);
    if (order === 0) return true;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return false;
}

/** Each row of a sorted group once, as views. */
export function rowsOfGroup({ buf, at }: CellGroup): Uint8Array[] {
  const rows: Uint8Array[] = [];
  let last: Uint8Array = new Uint8Array(0);
  for (const cellAt of at) {
    const row = buf.subarray(cellAt + ROW_AT, cellAt + ROW_AT + u16(buf, cellAt + 8));
    if (rows.length > 0 && Buffer.compare(row, last) === 0) continue;
    rows.push(row);
    last = row;
  }
  return rows;
}
