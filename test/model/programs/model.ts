/** What the manual says that operations do, on a table of one version. Bytes are Latin-1 text. */
import { scopeOf, valueOf } from './program.ts';
import type { Range, RowOperation } from './program.ts';

export type Cells = Readonly<Record<string, string>>;
/** A call's result in the form of outcomes.ts, or the code of its error. */
export type Outcome = { value: unknown } | { error: string };

const isIn = (column: string, only = '') => column.startsWith(only);
const where = (cells: Cells, keeps: (column: string) => boolean): Cells =>
  Object.fromEntries(Object.entries(cells).filter(([column]) => keeps(column)));

/** Returns what a get of a column, a family or the whole row finds, as text. */
export const show = (cells: Cells, only?: string) =>
  Object.keys(cells)
    .filter((column) => isIn(column, only))
    .sort()
    .map((column) => `${column}=${cells[column]}`)
    .join(' ');

export function counterBytes(count: bigint) {
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(BigInt.asIntN(64, count));
  return bytes.toString('latin1');
}

/** Returns an operation's outcome, and the cells of its row afterwards. */
export function apply(cells: Cells, operation: RowOperation): [Outcome, Cells] {
  if (operation.flaw?.in === 'family') return [{ error: 'NoSuchColumnFamilyException' }, cells];
  if (operation.flaw) return [{ error: 'IllegalArgumentException' }, cells];
  const old = 'column' in operation ? cells[operation.column] : undefined;
  switch (operation.kind) {
    case 'get':
      return [{ value: show(cells, operation.only) }, cells];
    case 'hiddenPut':
      return [{ value: null }, cells];
    case 'delete':
      return [{ value: null }, where(cells, (column) => !isIn(column, operation.only))];
    case 'put':
      return [{ value: null }, { ...cells, [operation.column]: valueOf(operation) }];
    case 'replace': {
      const kept = where(cells, (column) => !isIn(column, scopeOf(operation)));
      return [{ value: null }, { ...kept, [operation.column]: operation.value }];
    }
    case 'putIfAbsent':
      return [{ value: old === undefined }, { [operation.column]: operation.value, ...cells }];
    case 'append': {
      const value = (old ?? '') + valueOf(operation);
      return [{ value }, { ...cells, [operation.column]: value }];
    }
    case 'increment': {
      if (old !== undefined && old.length !== 8) return [{ error: 'DoNotRetryIOException' }, cells];
      const count = old === undefined ? 0n : Buffer.from(old, 'latin1').readBigInt64BE();
      const value = counterBytes(count + BigInt(operation.amount));
      return [{ value }, { ...cells, [operation.column]: value }];
    }
  }
}

export const REFUSED: Outcome = { error: 'IllegalArgumentException' };

/** Whether the writes of one `mutateRow` would lose each other, so that it must refuse them. */
export const losesWrite = (operations: readonly RowOperation[]) =>
  operations.some((later, at) =>
    operations.slice(0, at).some((earlier) => {
      if (!('column' in later)) return false;
      if (earlier.kind === 'delete') return isIn(later.column, earlier.only);
      const arePuts = earlier.kind === 'put' && later.kind === 'put';
      return !arePuts && 'column' in earlier && earlier.column === later.column;
    }),
  );

/** The rows of the table. Writes take effect in the order of their calls. */
export class Model {
  /** Each row's states, oldest first, and the index of the newest that was acknowledged. */
  readonly #rows = new Map<string, { states: Cells[]; acknowledged: number }>();

  cellsOf = (row: string): Cells => this.#rows.get(row)?.states.at(-1) ?? {};
  rows = () => [...this.#rows.keys()];

  /** Records a write at its call. Returns the function to call at its acknowledgement. */
  write(row: string, cells: Cells) {
    const history = this.#historyOf(row);
    const index = history.states.push(cells) - 1;
    return () => void (history.acknowledged = Math.max(history.acknowledged, index));
  }

  /**
   * Records a read at its call. Returns a function that lists the states which it may find: it sees
   * all acknowledged writes, and may see those under way. Only a read that was repeated after the
   * loss of a connection may see writes that were called after it.
   */
  read(row: string) {
    const { states, acknowledged } = this.#historyOf(row);
    const called = states.length;
    return (mayBeRepeated: boolean) =>
      states.slice(acknowledged, mayBeRepeated ? undefined : called);
  }

  #historyOf(row: string) {
    if (!this.#rows.has(row)) this.#rows.set(row, { states: [{}], acknowledged: 0 });
    return this.#rows.get(row)!;
  }
}

/** The writes of one commit, of which the later wins. */
export class Draft {
  readonly #model: Model;
  readonly #written = new Map<string, Cells>();

  constructor(model: Model) {
    this.#model = model;
  }

  cellsOf = (row: string) => this.#written.get(row) ?? this.#model.cellsOf(row);
  rows = () => [...new Set([...this.#model.rows(), ...this.#written.keys()])];

  apply(operation: RowOperation): Outcome {
    const [outcome, cells] = apply(this.cellsOf(operation.row), operation);
    if ('error' in outcome || operation.kind === 'get') return outcome;
    this.#written.set(operation.row, cells);
    return outcome;
  }

  /** Returns the function to call at the commit's acknowledgement. */
  commit() {
    const writes = [...this.#written].map(([row, cells]) => this.#model.write(row, cells));
    return () => writes.forEach((acknowledge) => acknowledge());
  }
}

/** Returns the rows of a range, each as its key, a space and its cells. */
export function scan(
  table: Pick<Model, 'rows' | 'cellsOf'>,
  { start, stop, reversed, limit }: Range,
): string[] {
  const precedes = (a: string, b: string) => (reversed ? a > b : a < b);
  const rows = table.rows().sort();
  return (reversed ? rows.reverse() : rows)
    .filter((row) => !(start && precedes(row, start)) && (!stop || precedes(row, stop)))
    .filter((row) => Object.keys(table.cellsOf(row)).length > 0)
    .slice(0, limit)
    .map((row) => `${row} ${show(table.cellsOf(row))}`);
}
