/** The reads of a typed table through one of its indexes. */
import { ROW_LENGTH_MAX } from '../../base/cell/index.ts';
import { andThen } from '../../io/index.ts';
import { copyArgument } from '../../base/model/argument_copy.ts';
import {
  ENTRY_PREFIX_LENGTH,
  IllegalArgumentException,
  checkOptionNames,
  justAfter,
  normalizeScan,
  withOnlyValues,
} from '../../base/model/index.ts';
import type {
  AsOf,
  GroupTransaction,
  IndexEntries,
  Result,
  ScanOptions,
  ScanSpec,
  SteadyReads,
} from '../../base/model/index.ts';
import type { PageOptions } from '../types/index.ts';
import { Fold } from '../types/fold.ts';
import { countSpecOf, type FoldSpec } from '../../base/model/fold_spec.ts';
import { countOf } from '../types/groups.ts';
import type { GroupLists } from '../../base/model/fold_spec.ts';
import { DecodingScan, asScan } from '../types/typed_scan.ts';
import { naming, namingAsync } from '../../base/model/table_errors.ts';
import { readPage } from '../pages.ts';
import type { ReadPlan, RecordReads } from '../record_reads.ts';
import type { RecordSchema } from '../record_schema.ts';
import { canFold, planTotals } from '../totals.ts';
import { namingOperation } from '../../base/calls/named_rejection.ts';
import { PagedScanner } from '../../base/calls/scanner.ts';
import { requireOperations, type OwnTable, type RowUses } from '../../base/calls/index.ts';
import { VALUE_BOUNDS } from '../key_range.ts';
import { encodeLookup, rangeOf, typedRangeOf } from './index_range.ts';
import type { GivenRange, IndexRange } from './index_range.ts';
import {
  IndexWalk,
  checkedRecords,
  entryReadOf,
  steadyReadsOf,
  type RecordRead,
} from './index_walk.ts';
import type { KnownIndexes } from './known_indexes.ts';

const GET_NAMES: ReadonlySet<string> = new Set(['where', 'select', 'asOf']);
const SCAN_NAMES: ReadonlySet<string> = new Set([
  ...GET_NAMES,
  ...['prefix', 'start', 'startInclusive', 'stop', 'stopInclusive', 'reversed', 'limit', 'signal'],
  ...VALUE_BOUNDS,
]);
const PAGE_NAMES: ReadonlySet<string> = new Set([...SCAN_NAMES, 'cursor']);

type Given = Omit<ScanOptions, 'prefix' | 'start' | 'stop'> &
  GivenRange &
  Partial<Record<'where' | 'select', unknown>> &
  Pick<PageOptions, 'cursor'>;
/** Returns what notes the running call; null if it is no part of a transaction's work. */
type UsesNow = () => RowUses | null;
type Read<T> = (reads: SteadyReads, entries: IndexEntries) => T | Promise<T>;

/** A checked call. */
export interface IndexQuery<Plan = RecordRead> {
  readonly plan: Plan;
  readonly range: IndexRange;
  readonly asOf: AsOf | undefined;
}

/** Methods throw IllegalArgumentException, IndexNotReadyException, and as those of the table do. */
export class IndexView {
  readonly #source: OwnTable | GroupTransaction;
  readonly #known: KnownIndexes;
  readonly #name: string;
  readonly #reads: RecordReads;
  readonly #schema: RecordSchema;
  readonly #uses: UsesNow;

  constructor(
    source: OwnTable | GroupTransaction,
    known: KnownIndexes,
    name: string,
    { schema, reads, uses }: { schema: RecordSchema; reads: RecordReads; uses: UsesNow },
  ) {
    known.entriesOf(name);
    this.#source = source;
    this.#known = known;
    this.#name = name;
    this.#reads = reads;
    this.#schema = schema;
    this.#uses = uses;
  }

  get(values: unknown, given?: Given): Promise<unknown> {
    return this.#call(() => {
      const shape = this.#known.entriesOf(this.#name);
      const { plan, asOf } = this.#plan(given, GET_NAMES);
      const lookups = encodeLookup(shape, values, this.#schema);
      const first = ([record]: Result[]): unknown => (record ? plan.decoder.toRow(record) : null);
      return this.#read(asOf, (reads, entries) => {
        if (entries.index.isUnique) {
          const rows = lookups.map((cells) => entries.startOf(cells));
          const found = reads.getMany(rows, entryReadOf(entries.read, plan));
          return andThen(
            andThen(found, (all) => checkedRecords(reads, entries, all, plan)),
            first,
          );
        }
        return firstOfAny(reads, entries, lookups, plan).then(first);
      });
    });
  }

  scan(given?: Given): unknown {
    const { table } = this.#schema;
    if ('check' in this.#source) {
      const { plan, range, asOf } = naming(table, () => this.#query(given, SCAN_NAMES));
      const spec = naming(table, () => normalizeScan(range.scan));
      const read: Read<unknown[]> = async (reads, entries) =>
        (await new IndexWalk(reads, entries, spec, range.bounded, plan).toArray()).map(
          plan.decoder.toRow,
        );
      return asScan(namingOperation(table, () => this.#read(asOf, read)));
    }
    let query: IndexQuery<ReadPlan>;
    const open = (): PagedScanner =>
      scanIndex(
        this.#source as OwnTable,
        this.#known,
        this.#name,
        (query = this.#query(given, SCAN_NAMES)),
      );
    return new DecodingScan(
      () => naming(table, open),
      (record) => query.plan.decoder.toRow(record),
    );
  }

  page(given?: Given): Promise<unknown> {
    return this.#call(() => {
      const query = this.#query(given, PAGE_NAMES);
      const cursor = given?.cursor;
      return this.#read(query.asOf, (reads, entries) =>
        readIndexPage(reads, entries, query, cursor, query.plan.decoder.toRow),
      );
    });
  }

  count(given?: Given): Promise<number> {
    return this.#call(() => {
      const spec = countSpecOf(this.#schema.presence.required);
      return this.#fold(this.#query(given, SCAN_NAMES, []), spec).then(countOf);
    });
  }

  aggregate(given?: object): Promise<unknown> {
    return this.#call(() => {
      const { spec, read, decode } = planTotals(this.#schema, given);
      return this.#fold(this.#query(read, SCAN_NAMES), spec).then(decode);
    });
  }

  #fold(query: IndexQuery, spec: FoldSpec): Promise<GroupLists> {
    const [source, known] = [this.#source, this.#known];
    if ('check' in source) return this.#read(query.asOf, foldingWalk(known.table, query, spec));
    return foldIndex(source, known, this.#name, query, spec);
  }

  /** In a transaction a wrong argument throws at the call, as for the table's own methods. */
  #call<T>(call: () => Promise<T>): Promise<T> {
    return ('check' in this.#source ? namingOperation : namingAsync)(this.#schema.table, call);
  }

  #read<T>(asOf: AsOf | undefined, read: Read<T>): Promise<T> {
    const [source, known, name] = [this.#source, this.#known, this.#name];
    if ('check' in source) {
      if (asOf !== undefined)
        throw new IllegalArgumentException('In a transaction, an index takes no asOf');
      return requireOperations(source, 'read an index').readAsOne((reads) =>
        known.useAtOnce(name, (entries) => read(reads, entries)),
      );
    }
    return known.use(name, (entries) =>
      readSteadily(source, asOf, (reads) => read(reads, entries)),
    );
  }

  #plan(
    given: Given | undefined,
    names: ReadonlySet<string>,
    selected?: [],
  ): Omit<IndexQuery<ReadPlan>, 'range'> {
    // The records of an index lie anywhere in its table, so each read is one of the whole table.
    this.#uses()?.scan({ asOf: given?.asOf ?? 'now' });
    if (given === undefined && selected === undefined)
      return { plan: this.#lean(this.#reads.plan(undefined)), asOf: undefined };
    checkOptionNames(given ?? {}, names, 'a read through an index');
    const { where, select = selected, asOf } = given ?? {};
    const isWhole = where === undefined && select === undefined;
    const plan = this.#reads.plan(isWhole ? undefined : { where, select });
    const entries = this.#known.entriesOf(this.#name);
    const options =
      select === undefined ? plan.options : withIndexed(plan.options, entries, this.#schema);
    return {
      plan: this.#lean({ ...plan, options }),
      asOf: asOf === 'now' ? undefined : copyArgument(asOf),
    };
  }

  #lean(plan: ReadPlan): ReadPlan {
    return 'check' in this.#source ? plan : { ...plan, options: withOnlyValues(plan.options) };
  }

  #query(
    given: Given | undefined,
    names: ReadonlySet<string>,
    selected?: [],
  ): IndexQuery<ReadPlan> {
    const { plan, asOf } = this.#plan(given, names, selected);
    const entries = this.#known.entriesOf(this.#name);
    return { plan, range: typedRangeOf(entries, given ?? {}, this.#schema), asOf };
  }
}

/** Returns the first record with the first of these lists of values that has one, as a list. */
async function firstOfAny(
  reads: SteadyReads,
  entries: IndexEntries,
  lookups: readonly Uint8Array[][],
  plan: RecordRead,
): Promise<Result[]> {
  for (const prefix of lookups) {
    const { scan, bounded } = rangeOf(entries, { prefix, limit: 1 });
    const found = await new IndexWalk(reads, entries, normalizeScan(scan), bounded, plan).toArray();
    if (found.length > 0) return found;
  }
  return [];
}

/** Returns the options of a read of some columns, with those that the check of an entry needs. */
const withIndexed = (
  options: ScanOptions,
  entries: IndexEntries,
  schema: RecordSchema,
): ScanOptions => ({
  ...options,
  columns: schema.prepared([
    ...(options.columns as string[]),
    ...entries.columns.map(({ name }) => name),
  ]),
});

/**
 * Returns reads that share one read point. A pin's table has one already. On Apache HBase, each
 * read has its own.
 */
export function openReads(
  table: OwnTable,
  asOf: AsOf | undefined,
): SteadyReads | Promise<SteadyReads> {
  if (asOf !== undefined && asOf !== 'now') return steadyReadsOf(table, asOf);
  return table.backend.atReadPoint?.() ?? steadyReadsOf(table, undefined);
}

/** Returns the result of `IndexHost#readLocally` where that applies, and otherwise that of `ask`. */
function locallyOr<T>(
  { backend }: OwnTable,
  asOf: AsOf | undefined,
  read: (reads: SteadyReads) => T | Promise<T>,
  ask: () => T | Promise<T>,
): T | Promise<T> {
  if (asOf !== undefined || backend.readLocally === undefined) return ask();
  return backend.readLocally(read, async () => ask());
}

/** Returns the result of `read`, whose reads see one state. */
function readSteadily<T>(
  table: OwnTable,
  asOf: AsOf | undefined,
  read: (reads: SteadyReads) => T | Promise<T>,
): T | Promise<T> {
  return locallyOr(table, asOf, read, () =>
    andThen(openReads(table, asOf), (reads) => releasing(reads, () => read(reads))),
  );
}

/** Returns the read that folds the records of a range in this process. */
function foldingWalk(
  table: string,
  { plan, range }: IndexQuery,
  spec: FoldSpec,
  scan: ScanSpec = normalizeScan(range.scan),
): Read<GroupLists> {
  return async (reads, entries) => {
    const walk = new IndexWalk(reads, entries, scan, range.bounded, plan);
    const fold = new Fold(table, spec);
    do fold.addAll(await walk.next());
    while (!walk.isDone);
    return fold.groups;
  };
}

/** Folds the records of a range: in the store, unless that cannot, or the read is short and local. */
export function foldIndex(
  table: OwnTable,
  known: KnownIndexes,
  name: string,
  query: IndexQuery,
  spec: FoldSpec,
): Promise<GroupLists> {
  const { plan, range, asOf } = query;
  const scan = normalizeScan(range.scan);
  const { from, to, limit, signal } = scan;
  const walking = foldingWalk(known.table, query, spec, scan);
  const isInStore = limit === Infinity && canFold(table, plan.decoder);
  return known.use(name, (entries) => {
    const walk = (reads: SteadyReads): GroupLists | Promise<GroupLists> => walking(reads, entries);
    if (!isInStore) return readSteadily(table, asOf, walk);
    const index = { id: entries.index.id, from, to, bounded: range.bounded };
    const options = { signal, ...(asOf !== undefined && { asOf }), ...plan.options };
    return locallyOr(table, asOf, walk, () => table.backend.fold!(options, { index, ...spec }));
  });
}

function releasing<T>(reads: SteadyReads, read: () => T | Promise<T>): T | Promise<T> {
  let result: T | Promise<T> | undefined;
  try {
    result = read();
    return result instanceof Promise ? result.finally(() => reads.release()) : result;
  } finally {
    if (!(result instanceof Promise)) reads.release();
  }
}

/** Returns a page of an index, as `readPage` does. */
export function readIndexPage<Row>(
  reads: SteadyReads,
  entries: IndexEntries,
  { plan, range: { scan, bounded } }: Omit<IndexQuery, 'asOf'>,
  cursor: PageOptions['cursor'],
  decode: (record: Result) => Row,
  bytesMax: number = Infinity,
): ReturnType<typeof readPage<Row>> {
  const specOf = cursor ? specFromCursor : normalizeScan;
  return readPage(
    (part) => new IndexWalk(reads, entries, specOf(part), bounded, plan).toArray(bytesMax),
    { cursor, ...scan },
    decode,
    (record) => entries.placeOf(record)!.subarray(ENTRY_PREFIX_LENGTH),
    bytesMax,
    Infinity,
  );
}

/** The cursor of a record that is too large for an entry is longer than any row. */
function specFromCursor(part: ScanOptions): ScanSpec {
  const start = part.start as Uint8Array;
  if (start.length <= ROW_LENGTH_MAX) return normalizeScan(part);
  const spec = normalizeScan({ ...part, start: '' });
  const place = part.startInclusive === spec.reversed ? justAfter(start) : start;
  return spec.reversed ? { ...spec, to: place } : { ...spec, from: place };
}

/** Returns a scanner of the records in the order of an index. It pins its read point until it ends. */
export function scanIndex(
  table: OwnTable,
  known: KnownIndexes,
  name: string,
  { plan, range, asOf }: IndexQuery,
): PagedScanner {
  const spec: ScanSpec = normalizeScan(range.scan);
  let reads: SteadyReads | null = null;
  let walk: IndexWalk | null = null;
  let isClosed = false;
  /** A local read has returned all records at once. */
  let isWhole = false;
  const release = (): void => {
    reads?.release();
    reads = null;
  };
  const beginPinned = async (entries: IndexEntries): Promise<Result[]> => {
    release();
    reads = await openReads(table, asOf);
    return (walk = new IndexWalk(reads, entries, spec, range.bounded, plan)).next();
  };
  const begin = async (entries: IndexEntries): Promise<Result[]> => {
    walk = null;
    const readWhole = (local: SteadyReads): Promise<Result[]> =>
      new IndexWalk(local, entries, spec, range.bounded, plan).toArray();
    const records = await locallyOr(table, asOf, readWhole, () => beginPinned(entries));
    isWhole = walk === null;
    return records;
  };
  const isDone = (): boolean => isWhole || walk?.isDone === true;
  const fetch = async (): Promise<Result[] | null> => {
    if (isDone()) return null;
    try {
      return await (walk?.next() ?? known.use(name, begin));
    } finally {
      if (isClosed || isDone()) release();
    }
  };
  const close = (): void => {
    isClosed = true;
    release();
  };
  return new PagedScanner({ fetch, close }, spec);
}
