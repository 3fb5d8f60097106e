/** Turns operations into the arguments that an application would pass, wrong ones included. */
import { scopeOf, valueOf } from './program.ts';
import type { Flaw, Range, RowOperation, Style } from './program.ts';

const WRONG_ROWS = ['', 7, null, new Float32Array(1), 'x'.repeat(32_768)];
const WRONG_VALUES = [1.5, null, new Float32Array(2), Symbol('value'), () => 1, new Set()];
const WRONG_WRITE_OPTIONS = [
  { durability: 'ALWAYS' },
  { ts: -1 },
  { ts: 'now' },
  { ts: 2n ** 64n },
  { nonce: { group: 'a', nonce: 1.5 } },
  { ts: new Date(NaN) },
];
const WRONG_READ_OPTIONS = [
  { filter: "PrefxFilter('a')" },
  { versions: -1 },
  { timeRange: { min: 2, max: 1 } },
  { columns: [7] },
];

/** The arguments of one call. */
export class Arguments {
  /** Calls of `onHidden`. */
  hiddenCount = 0;
  readonly #style: Style;
  readonly #lent: object[] = [];

  constructor(style: Style) {
    this.#style = style;
  }

  /** Makes the call, and then overwrites what was lent to it. */
  pass<T>(call: () => T): T {
    try {
      return call();
    } finally {
      for (const lent of this.#lent.splice(0)) {
        if (lent instanceof Uint8Array) lent.fill(0x3f);
        else for (const name of Object.keys(lent)) delete lent[name];
      }
    }
  }

  lend<T extends object>(argument: T): T {
    if (this.#style.reuses) this.#lent.push(argument);
    return argument;
  }

  bytes = (text: string) => (this.#style.reuses ? this.lend(Buffer.from(text)) : text);

  options<T extends object>(given: T): T {
    const members = this.lend({ ...given });
    if (!this.#style.getters) return members;
    class Options {}
    for (const name of Object.keys(members)) {
      Object.defineProperty(Options.prototype, name, { get: () => members[name] });
    }
    return new Options() as T;
  }

  range({ start, stop, reversed, limit }: Range) {
    return {
      ...(start && { start: this.bytes(start) }),
      ...(stop && { stop: this.bytes(stop) }),
      ...(reversed && { reversed }),
      ...(limit && { limit }),
    };
  }

  /** Calls the operation's method on a table, or on a table of a transaction. */
  call(table: object, operation: RowOperation) {
    // An element of a batch names its method first, and has the arguments in their order.
    const element = this.element(operation);
    return this.pass(() => table[Object.keys(element)[0]!](...Object.values(element)));
  }

  /** Returns the operation as an element of a batch. */
  element(operation: RowOperation): never {
    return this.lend(this.#spell(operation)) as never;
  }

  #spell(operation: RowOperation): object {
    const { flaw } = operation;
    const or = <T>(right: T, place: Flaw['in'], wrong: unknown[]) =>
      flaw?.in === place ? (wrong[flaw.choice % wrong.length] as T) : right;
    const row = or(this.bytes(operation.row), 'row', WRONG_ROWS);
    const options = (right: object) => {
      const wrong = operation.kind === 'get' ? WRONG_READ_OPTIONS : WRONG_WRITE_OPTIONS;
      const members = or(right, 'options', wrong);
      // Calls without options take fast paths of their own.
      return Object.keys(members).length === 0 ? undefined : this.options(members);
    };
    const cells = (column: string, value: unknown) =>
      this.lend({ [or(column, 'family', ['no:a'])]: or(value, 'value', WRONG_VALUES) });
    switch (operation.kind) {
      case 'get':
      case 'delete': {
        const only = or(operation.only, 'family', ['no', 'no:a']);
        const part = only
          ? { [only.includes(':') ? 'columns' : 'families']: this.lend([only]) }
          : {};
        return {
          [operation.kind]: row,
          [operation.kind === 'get' ? 'options' : 'spec']: options(part),
        };
      }
      case 'hiddenPut': {
        const onHidden = () => void this.hiddenCount++;
        return { put: row, values: cells('f:a', 'old'), options: options({ ts: 1, onHidden }) };
      }
      case 'putIfAbsent': {
        const condition = this.options({ column: operation.column, value: null });
        const action = this.element({ ...operation, kind: 'put' });
        return { checkAndMutate: row, condition, action };
      }
      case 'replace': {
        const family = or(scopeOf(operation), 'family', ['no']);
        const scope = operation.inFamily ? { columns: this.lend([family]) } : {};
        const values = cells(operation.column, this.bytes(operation.value));
        return { replace: row, values, options: options(scope) };
      }
      case 'increment': {
        const amounts = cells(operation.column, operation.amount);
        return { increment: row, amounts, options: options({}) };
      }
      default: {
        const values = cells(operation.column, this.bytes(valueOf(operation)));
        return { [operation.kind]: row, values, options: options({}) };
      }
    }
  }
}
