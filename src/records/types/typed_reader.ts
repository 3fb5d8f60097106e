/** The type of a typed table's reads. `typed_api.ts` explains the type parameters. */
import type { SnapshotTable } from '../../base/model/connection_api.ts';
import type { Bytes, ReadOptions } from '../../base/model/requests.ts';
import type { KeyInput } from './ordered_key.ts';
import type {
  FieldVersion,
  HistoryOptions,
  NamedValue,
  Selection,
  ValueName,
  RangeWhereOption,
  FirstOfOption,
} from './query_types.ts';
import type {
  AggregateOptions,
  Aggregated,
  Grouping,
  OrderedName,
  SummedName,
  TotalsRange,
} from './totals_types.ts';
import type {
  Columns,
  InParts,
  Page,
  PageOptions,
  Projected,
  Read,
  TypedRow,
  TypedScan,
  TypedScanOptions,
} from './typed_requests.ts';

/**
 * The reads of a typed table. A typed table of a pin has only these. They throw RangeError for a
 * row that cannot be decoded.
 */
export interface TypedReader<C, K = Bytes, T = SnapshotTable, R = false> {
  /** The table without types. */
  readonly raw: T;
  /**
   * Returns the record, or null if there is none. A row is a record if it has all required fields
   * or, in a table without any, one of the declared columns.
   *
   * @example
   * ```js
   * console.log(await tasks.get(['web', 1])); // { title: 'Fix login', owner: 'ada', votes: 2n }
   * console.log(await tasks.get(['web', 1], { select: ['owner'] })); // { owner: 'ada' }
   * ```
   */
  get<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    row: KeyInput<K>,
    options?: Projected<ReadOptions, S, Q>,
  ): Promise<Read<C, R, S, Q> | null>;
  /**
   * Returns the record or null for each row, in the order of `rows`.
   *
   * @example
   * ```js
   * const found = await tasks.getMany([['web', 2], ['web', 9]]);
   * console.log(found); // [ { title: 'Add search' }, null ]
   * ```
   */
  getMany<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    rows: Iterable<KeyInput<K>> & object,
    options?: Projected<ReadOptions, S, Q>,
  ): Promise<(Read<C, R, S, Q> | null)[]>;
  /**
   * Returns whether `get` with these options would return a record.
   *
   * @example
   * ```js
   * console.log(await tasks.exists(['web', 9])); // false
   * ```
   */
  exists(row: KeyInput<K>, options?: ReadOptions): Promise<boolean>;
  /**
   * Returns when the record expires, in Unix milliseconds: Infinity if never, and null if there is no
   * such record. Throws IllegalArgumentException unless the table has `expiry: 'record'`.
   *
   * @example
   * ```js
   * const fields = { user: required(codecs.text) };
   * const sessions = await declareTable(db, { name: 'sessions', expiry: 'record', fields });
   * await sessions.put('s1', { user: 'ada' }, { ttl: '1h' });
   * const deadline = (await sessions.deadline('s1')) ?? 0;
   * console.log(Math.round((deadline - Date.now()) / 3_600_000)); // 1
   * ```
   */
  deadline(row: KeyInput<K>): Promise<number | null>;
  /**
   * Returns the stored versions of a field, or of one key of a map, newest first.
   *
   * @example
   * ```js
   * await tasks.update(['web', 1], { owner: 'bo' });
   * const versions = await tasks.history(['web', 1], 'owner');
   * console.log(versions.map(({ value }) => value)); // [ 'bo', 'ada' ]
   * ```
   */
  history<N extends ValueName<C>>(
    row: KeyInput<K>,
    name: N,
    options?: HistoryOptions,
  ): Promise<FieldVersion<NamedValue<C, N>>[]>;
  /**
   * Returns a scan that yields the records of a range. With `columns`, the option `batch` splits a
   * record into results of at most that many cells.
   *
   * @example
   * ```js
   * for await (const { row, values } of tasks.scan({ prefix: ['web'], where: { owner: 'ada' } })) {
   *   console.log(row, values.title); // [ 'web', 1 ] Fix login
   * }
   * ```
   */
  scan<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    options?: Projected<TypedScanOptions<K>, S, Q> &
      RangeWhereOption<C, K> &
      FirstOfOption<K> &
      InParts<Q>,
  ): TypedScan<TypedRow<C, K, Read<C, R, S, Q>>>;
  /**
   * Returns one page of a scan. No cursor leads outside the range that the options name. Throws
   * IllegalArgumentException for a malformed cursor.
   *
   * @example
   * ```js
   * const first = await tasks.page({ prefix: ['web'], limit: 1 });
   * const second = await tasks.page({ prefix: ['web'], limit: 1, cursor: first.next });
   * console.log(second.records[0]?.values.title, second.next); // Add search null
   * ```
   */
  page<S extends Selection<C> = undefined, Q extends Columns = undefined>(
    options?: Projected<PageOptions<K>, S, Q> & RangeWhereOption<C, K>,
  ): Promise<Page<TypedRow<C, K, Read<C, R, S, Q>>>>;
  /**
   * Returns the number of records that this scan would yield.
   *
   * @example
   * ```js
   * console.log(await tasks.count({ prefix: ['web'], where: { votes: { gte: 1n } } })); // 1
   * ```
   */
  count(options?: TypedScanOptions<K> & RangeWhereOption<C, K>): Promise<number>;
  /**
   * Returns the count, sums and extremes of the records that a scan would yield. With `groupBy` it
   * returns them for each group, sorted by its values. Throws IllegalArgumentException for a codec
   * that has its own `decode`, and if the groups take over 32 MiB. Throws RangeError for a sum of
   * `int` beyond 2^53.
   *
   * @example
   * ```js
   * const [web] = await tasks.aggregate({ groupBy: [0], sum: ['votes'] });
   * console.log(web?.group, web?.count, web?.sum.votes); // [ 'web' ] 2 2n
   * ```
   */
  aggregate<
    const G extends Grouping<C, K> = undefined,
    S extends SummedName<C> = never,
    L extends OrderedName<C, K> = never,
    H extends OrderedName<C, K> = never,
  >(
    options?: TotalsRange<TypedScanOptions<K> & RangeWhereOption<C, K>> &
      AggregateOptions<G, S, L, H>,
  ): Promise<Aggregated<C, K, G, S, L, H>>;
}
