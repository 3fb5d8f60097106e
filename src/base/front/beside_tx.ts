/**
 * Follows the calls that a transaction's running work makes on its connection, through `tx` and
 * beside it, and hands them to `TableUses`. That slows every promise of the process, so it is done
 * only under a test runner. Elsewhere, the functions here wrap nothing.
 *
 * A call is noted where the program makes it, and then runs unfollowed. So the calls that Cellar
 * makes for it are not noted, nor are those of other callers that share a queue with it.
 */
import { NO_BYTES } from '../cell/index.ts';
import { IS_UNDER_TEST, InheritedValue, toError } from '../../io/index.ts';
import { Mistakes, canonicalTableName, mistakesOf, normalizeScan, toRow } from '../model/index.ts';
import type { Bytes, ScanOptions } from '../model/index.ts';
import { OWN_METHODS } from './transaction_table.ts';
import { TableUses } from './work_uses.ts';

type Method = (this: unknown, ...args: unknown[]) => unknown;
type Methods = Record<string | symbol, Method | undefined>;
type Named = { readonly name: string };

/** Converts the keys of a table's methods to rows. */
interface Keys {
  row(key: unknown): Bytes;
  withBounds(options: object | undefined): ScanOptions | undefined;
}
const UNTYPED: Keys = { row: (key) => key as Bytes, withBounds: (options) => options };

/** The methods of untyped and typed tables, by what they do. */
const ROW_READS = ['get', 'getSync', 'getMany', 'exists', 'check', 'deadline', 'history'];
const RANGE_READS = ['scan', 'page', 'count'];
const ROW_WRITES = ['put', 'update', 'replace', 'delete', 'increment', 'append'];
const WRITES = [
  ...ROW_WRITES,
  ...'deleteRange mutateRow mutateRows checkAndMutate checkAndMutateAll writeCells'.split(' '),
];

/** One run of a transaction's work. */
class Run {
  isRunning = true;
  /** Also identifies the connection: its tables and views share the reporter. */
  readonly mistakes: Mistakes;
  /** The runs from within which this transaction was started. Its `tx` is beside theirs. */
  readonly outer: readonly Run[];
  readonly #tables = new Map<string, TableUses>();

  constructor(mistakes: Mistakes, outer: readonly Run[]) {
    this.mistakes = mistakes;
    this.outer = outer;
  }

  usesOf(table: string): TableUses {
    if (!this.#tables.has(table)) this.#tables.set(table, new TableUses(table, this.mistakes));
    return this.#tables.get(table)!;
  }

  /** Returns the work's result. Throws under `strict` if the work has forgotten `tx` altogether. */
  readonly finish = (result: unknown): unknown => {
    const all = [...this.#tables.values()];
    if (!all.some(({ isInTx }) => isInTx)) for (const uses of all) uses.endWithoutTx();
    return result;
  };
}

/** The runs that the running code is part of. */
const runs = new InheritedValue<readonly Run[]>();
const OWN_WORK = new WeakSet<object>();
/** The member in which a transaction's table has its run. */
const RUN: unique symbol = Symbol('run');

/** Returns what `call` returns. It is Cellar's own, and no part of the work that may have caused it. */
export const unfollowed = <T>(call: () => T): T =>
  runs.current === undefined ? call() : runs.run(undefined, call);

/** Returns the work of a transaction that Cellar makes itself, which is then not followed. */
export function ownWork<W extends object>(work: W): W {
  if (IS_UNDER_TEST) OWN_WORK.add(work);
  return work;
}

/** Follows the work of `transact` on a connection's prototype. */
export function followConnection(prototype: object): void {
  if (IS_UNDER_TEST) followTransact(prototype, 0);
}

/** Follows the calls and the transactions of an untyped table, or of its prototype. */
export function followTable(table: object): void {
  if (!IS_UNDER_TEST) return;
  followTransact(table, 1);
  followBeside(table, (self) => ownerOf(self, table) as Named, UNTYPED);
}

/** Follows the calls of a typed view of `table`, which is that of a connection or of a transaction. */
export function followView(view: object, table: Named, keys: Keys): void {
  if (!IS_UNDER_TEST) return;
  const run = (table as { [RUN]?: Run })[RUN];
  if (run !== undefined) followInTx(view, run, table.name, keys);
  else if (!('check' in table)) followBeside(view, () => table, keys);
}

/** Replaces those of the named methods that `target` has. */
function wrap(
  target: object,
  names: readonly string[],
  around: (call: () => unknown, args: unknown[], name: string, self: unknown) => unknown,
): void {
  const methods = target as Methods;
  for (const name of names) {
    const method = methods[name];
    if (method === undefined) continue;
    const value: Method = function (...args) {
      return around(() => method.apply(this, args), args, name, this);
    };
    // An inherited method must not become enumerable.
    if (Object.hasOwn(target, name)) methods[name] = value;
    else Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }
}

/** The methods of a remote table need no receiver, and may be called on another object. */
const ownerOf = (self: unknown, target: object): object =>
  'name' in target ? target : ((self as object | undefined) ?? target);

function followTransact(target: object, workIndex: number): void {
  wrap(target, ['transact'], (call, args, _, self) => {
    const mistakes = mistakesOf(ownerOf(self, target));
    const work = args[workIndex];
    if (typeof work === 'function' && mistakes !== Mistakes.IGNORED && !OWN_WORK.has(work)) {
      const outer = runs.current?.filter(({ isRunning }) => isRunning) ?? [];
      args[workIndex] = (tx: object) => runWork(new Run(mistakes, outer), work as Method, tx);
    }
    return unfollowed(call);
  });
}

function runWork(run: Run, work: Method, tx: object): unknown {
  if ('table' in tx) wrap(tx, ['table'], (call) => followTxTable(call() as Named, run));
  else run.usesOf(canonicalTableName(followTxTable(tx as Named, run).name)).useInTx();
  const end = (): void => {
    run.isRunning = false;
    runs.close();
  };
  runs.open();
  try {
    const result = runs.run([...run.outer, run], () => Promise.resolve(work(tx)));
    result.then(end, end);
    const finished = result.then(run.finish);
    if (run.mistakes.isStrict) return finished;
    // The transaction gets the work's own promise, and so ends no later than in production.
    finished.catch(() => undefined);
    return result;
  } catch (error) {
    end();
    throw error;
  }
}

function followTxTable(table: Named, run: Run): Named {
  if (RUN in table) return table;
  followInTx(table, run, table.name, UNTYPED);
  const { get, scan, put } = table as unknown as Methods;
  // Typed views keep their fast paths, because they note their calls themselves.
  return Object.assign(table, { [RUN]: run, [OWN_METHODS]: { get, scan, put } });
}

function followInTx(target: object, run: Run, name: string, keys: Keys): void {
  const table = canonicalTableName(name);
  const note = (call: () => unknown, args: unknown[], method: string): unknown => {
    if (!run.isRunning) return call();
    const uses = run.usesOf(table);
    const outer = usesIn(run.outer, run.mistakes, table);
    uses.useInTx();
    if (ROW_WRITES.includes(method)) {
      for (const one of outer) one.writeBeside('transact');
      for (const row of rowsOf(keys, method, args)) uses.writeInTx(row);
    } else if (ROW_READS.includes(method)) {
      for (const row of rowsOf(keys, method, args)) {
        uses.readInTx(row);
        for (const one of outer) one.readBeside(row);
      }
    } else {
      const range = ifValid(() => rangeOf(keys, args[0]));
      if (range !== null) uses.scanInTx(range);
    }
    return call();
  };
  wrap(target, [...ROW_READS, ...RANGE_READS, ...ROW_WRITES], note);
  // The records of an index lie anywhere in the table.
  wrapIndexes(target, (call) => note(call, [], 'scan'));
}

function followBeside(target: object, tableOf: (self: unknown) => Named, keys: Keys): void {
  const following =
    (around: (uses: TableUses[], call: () => unknown, args: unknown[], name: string) => unknown) =>
    (call: () => unknown, args: unknown[], name: string, self: unknown): unknown => {
      const { current } = runs;
      if (current === undefined) return call();
      const table = tableOf(self);
      const uses = ifValid(() =>
        usesIn(current, mistakesOf(table), canonicalTableName(table.name)),
      );
      return around(uses ?? [], () => unfollowed(call), args, name);
    };
  const write = (uses: TableUses[], call: () => unknown, _: unknown, name: string): unknown => {
    try {
      for (const one of uses) one.writeBeside(name);
    } catch (error) {
      return Promise.reject(toError(error));
    }
    return call();
  };
  const noteReads = (uses: TableUses[], method: string, args: unknown[]): void => {
    if (readsPast(args)) return;
    for (const row of rowsOf(keys, method, args)) for (const one of uses) one.readBeside(row);
  };
  const read = following((uses, call, args, name) => (noteReads(uses, name, args), call()));
  const scan = following((uses, call, args) =>
    uses.length === 0 || readsPast(args) ? call() : observed(call(), uses),
  );
  const batch = following((uses, call, [given], name) => {
    const operations = Array.isArray(given) ? given.map((one) => Object(one) as object) : [];
    const gets = operations.filter((one) => 'get' in one);
    for (const one of gets) noteReads(uses, 'get', [one.get, Reflect.get(one, 'options')]);
    return gets.length < operations.length ? write(uses, call, given, name) : call();
  });
  wrap(target, WRITES, following(write));
  wrap(target, ['batch'], batch);
  wrap(target, ROW_READS, read);
  wrap(target, RANGE_READS, scan);
  wrapIndexes(target, scan);
}

function wrapIndexes(view: object, around: Parameters<typeof wrap>[2]): void {
  wrap(view, ['index'], (call) => {
    const index = call() as object;
    wrap(index, ['get', ...RANGE_READS], around);
    return index;
  });
}

const usesIn = (all: readonly Run[], mistakes: Mistakes, table: string): TableUses[] =>
  all.filter((run) => run.isRunning && run.mistakes === mistakes).map((run) => run.usesOf(table));

/** Returns the result of a scan, a page or an index's get, which now notes the rows that it yields. */
function observed(result: unknown, uses: readonly TableUses[]): unknown {
  const see = (found: unknown): unknown => {
    const { records, value } = Object(found) as { records?: unknown[]; value?: unknown };
    const rows = Array.isArray(found) ? found : (records ?? [isStep(found) ? value : found]);
    for (const one of rows) {
      // A typed row has its bytes in `key`, and a Result in `row`.
      const { key, row } = Object(one) as { key?: Uint8Array; row?: Uint8Array };
      const bytes = key ?? row;
      if (bytes !== undefined) for (const use of uses) use.readBeside(bytes);
    }
    return found;
  };
  if (!(Symbol.asyncIterator in (result as object))) return (result as Promise<unknown>).then(see);
  const scan = result as AsyncIterable<unknown>;
  const seeing = (call: () => unknown): unknown => (call() as Promise<unknown>).then(see);
  // A typed scan is its own iterator, and its `toArray` calls `next`.
  if ('next' in scan) return (wrap(scan, ['next'], seeing), scan);
  wrap(scan, ['nextBatch', 'toArray'], seeing);
  const iterate = scan[Symbol.asyncIterator].bind(scan);
  scan[Symbol.asyncIterator] = () => {
    const iterator = iterate();
    wrap(iterator, ['next'], seeing);
    return iterator;
  };
  return scan;
}

const isStep = (found: unknown): boolean => 'done' in Object(found);

/** A value of the past cannot change, so its read needs no transaction. */
const readsPast = (args: readonly unknown[]): boolean =>
  args.some((one) => ((Object(one) as { asOf?: unknown }).asOf ?? 'now') !== 'now');

function rowsOf(keys: Keys, method: string, [first]: readonly unknown[]): Uint8Array[] {
  const given = method === 'getMany' && Array.isArray(first) ? first : [first];
  return ifValid(() => given.map((key) => toRow(keys.row(key)))) ?? [];
}

function rangeOf(keys: Keys, options: unknown): { from: Uint8Array; to: Uint8Array } {
  if (options === undefined) return { from: NO_BYTES, to: NO_BYTES };
  const { prefix, start, stop, startInclusive, stopInclusive, reversed } =
    keys.withBounds(options as object) ?? {};
  const bounds = { prefix, start, stop, startInclusive, stopInclusive, reversed };
  return normalizeScan(bounds as ScanOptions);
}

/** Returns null for an invalid argument, which the method itself then refuses. */
function ifValid<T>(parse: () => T): T | null {
  try {
    return parse();
  } catch {
    return null;
  }
}
