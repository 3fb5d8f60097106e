/** The deletion of a range of rows: a scan of their keys, and a batch of deletes for each page. */
import { StoreException } from '../io/index.ts';
import { IllegalArgumentException, checkOptionNames, shown } from '../model/index.ts';
import type {
  DeleteRangeOptions,
  DeleteSpec,
  FilterSpec,
  PortableTable,
  ScanOptions,
} from '../model/index.ts';
import { toDurability } from '../mutation/index.ts';

const PAGE_ROWS = 500;
const OPTION_NAMES: ReadonlySet<string> = new Set([
  ...['prefix', 'start', 'startInclusive', 'stop', 'stopInclusive'],
  ...['all', 'reversed', 'limit', 'asOf', 'durability'],
]);

/** Returns one cell of each row, without its value. */
export const FIRST_KEY: FilterSpec = {
  type: 'FilterList',
  operator: 'MUST_PASS_ALL',
  filters: [{ type: 'FirstKeyOnlyFilter' }, { type: 'KeyOnlyFilter' }],
};

type Rows = Pick<PortableTable, 'scan' | 'batch'>;

/** Implements `Table#deleteRange` for every kind of connection. */
export async function deleteRange(
  table: Rows,
  given: DeleteRangeOptions = {},
  extra?: unknown,
): Promise<number> {
  // Other writes take their options last, and a `limit` that is ignored would delete too much.
  if (typeof extra === 'object' && extra !== null) {
    throw new IllegalArgumentException(
      'deleteRange takes one argument, with the bounds and the options',
    );
  }
  checkOptionNames(given, OPTION_NAMES, 'deleteRange');
  // Members that are getters of a class would be lost in a spread.
  const members = [...OPTION_NAMES].map((name) => [name, Reflect.get(given, name) as unknown]);
  const options = Object.fromEntries(members) as DeleteRangeOptions;
  const { all = false, durability, ...range } = options;
  if (typeof all !== 'boolean') {
    throw new IllegalArgumentException(`all must be true or false, not ${shown(all)}`);
  }
  toDurability(durability);
  const named = (['prefix', 'start', 'stop'] as const).filter((name) => name in given);
  // A bound that is named but unset is one that the program has lost.
  const unset = named.find((name) => (range[name] ?? null) === null);
  if (all && unset !== undefined) {
    throw new IllegalArgumentException(
      `the ${unset} of deleteRange is ${shown(range[unset])}. To delete without that bound, leave the option out`,
    );
  }
  const bounds =
    range.prefix === undefined ? [range.start, range.stop] : named.map((name) => range[name]);
  if (!all && bounds.some((bound) => (bound ?? '').length === 0)) {
    throw new IllegalArgumentException(
      'deleteRange needs a prefix, or a start and a stop, and none of them may be empty or undefined. To delete up to an end of the table, or all of it, add all: true',
    );
  }
  if (!all && range.asOf !== undefined) {
    throw new IllegalArgumentException(
      'asOf only selects the rows of deleteRange, whose later values are deleted too. If you want that, add all: true',
    );
  }
  return deleteScanned(table, range, durability === undefined ? {} : { durability }, 'deleteRange');
}

/**
 * Applies a delete to each row of a scan, and returns their number. Each row is a commit of its own.
 * `check` is called before each page, and throws to stop. An error's message gets the count so far.
 */
export async function deleteScanned(
  table: Rows,
  range: ScanOptions,
  spec: DeleteSpec,
  operation: string,
  check?: () => void,
): Promise<number> {
  const scanner = table.scan({ ...range, filter: FIRST_KEY, cacheBlocks: false });
  let count = 0;
  try {
    for (;;) {
      check?.();
      const results = await scanner.nextBatch(PAGE_ROWS);
      if (results.length === 0) return count;
      const outcomes = await table.batch(results.map(({ row }) => ({ delete: row, spec })));
      count += outcomes.filter(({ ok }) => ok).length;
      for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
    }
  } catch (error) {
    if (count === 0 || !(error instanceof StoreException)) throw error;
    // A copy, because a store that has failed gives one error object to all its callers.
    const text = `${error.message}. ${operation} has deleted from ${count} row(s); repeat it for the rest`;
    const copy = Object.assign(new Error(text, { cause: error.cause }), error);
    throw Object.setPrototypeOf(copy, Object.getPrototypeOf(error) as object);
  } finally {
    await scanner.close();
  }
}
