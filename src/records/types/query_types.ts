/** The public types of `where`, `select`, `history` and `watch`. `C` stands for a table's fields. */
import type { ReadOptions } from '../../base/model/requests.ts';
import type { TemporalInstant } from '../../base/model/temporal.ts';
import type { EntryOf, MapField, NamesOf, ValueInput } from './fields.ts';
import type { PartsByName } from './ordered_key.ts';

/** The comparisons that need an order. */
interface Range<T> {
  /** The value must be greater than this one. */
  readonly gt?: T;
  /** The value must be greater than or equal to this one. */
  readonly gte?: T;
  /** The value must be less than this one. */
  readonly lt?: T;
  /** The value must be less than or equal to this one. */
  readonly lte?: T;
}

/** The tests of one value, which must all hold. An absent value passes only `exists: false`. */
export type Comparisons<T> = {
  /** The value must equal this one. */
  readonly eq?: ValueInput<T>;
  /** The value must be present and differ from this one. */
  readonly ne?: ValueInput<T>;
  /** The value must equal one of these. */
  readonly in?: readonly ValueInput<T>[] | ReadonlySet<ValueInput<T>>;
  /** Whether the value must be present or absent. */
  readonly exists?: boolean;
} & ([T] extends [string | Uint8Array]
  ? Range<T> & { readonly prefix?: T }
  : [T] extends [number | bigint | Date | TemporalInstant]
    ? Range<ValueInput<T>>
    : unknown);

/** A value that stands for its own `eq`. A plain object always holds comparisons instead. */
type Bare<T> = T extends readonly unknown[] | Date | TemporalInstant | Uint8Array
  ? T
  : T extends object
    ? never
    : T;

/**
 * The condition on one field, or on one key of a map. A value stands for its own `eq`, but a plain
 * object always holds comparisons.
 */
export type FieldCondition<T> = Bare<ValueInput<T>> | Comparisons<T>;

/** Conditions by field, which must all hold. A map has conditions by key. */
export type Where<C> = {
  readonly [N in keyof C]?: C[N] extends MapField<infer T>
    ? Readonly<Record<string, FieldCondition<T>>>
    : FieldCondition<EntryOf<C[N]>>;
};

/** One key of a map, as `map:key`. */
type MapEntryName<C> = `${NamesOf<C, MapField<unknown>> & string}:${string}`;

/** The name of a field, or of one key of a map as `map:key`. */
export type FieldName<C> = (keyof C & string) | MapEntryName<C>;

/** The name of a single value: a field that is no map, or one key of a map. */
export type ValueName<C> = Exclude<FieldName<C>, NamesOf<C, MapField<unknown>>>;

/** The field that the name `N` belongs to. */
type FieldOfName<C, N> = N extends keyof C ? N : N extends `${infer M}:${string}` ? M : never;

/** The type of the single value `N`. */
export type NamedValue<C, N> = EntryOf<C[FieldOfName<C, N> & keyof C]>;

/** The option `select`, if a read has it. */
export type Selection<C> = readonly FieldName<C>[] | undefined;

/** The part of `Row` that the selection `S` names. */
export type Selected<Row, S> = S extends readonly (infer N)[]
  ? Pick<Row, FieldOfName<Row, N> & keyof Row>
  : Row;

/** The option that chooses the fields that a typed read returns. */
export interface SelectOption<S> {
  /** The fields to return. A record that has none of them is returned too. */
  readonly select?: S;
}

/** The options that choose what a typed read returns of each record. Give at most one. */
export interface Projection<S, Q> extends SelectOption<S> {
  /** The columns to return, without defaults. A row that has none of them counts as absent. */
  readonly columns?: Q;
}

/** The option that chooses records by their values. */
export interface WhereOption<C> {
  /** Conditions on the values of fields. A server evaluates them as HBase's filters. */
  readonly where?: Where<C> | undefined;
}

/** As `WhereOption`, for a range of a table whose key is `K`. */
export interface RangeWhereOption<C, K> {
  /** Conditions on the values of fields, and of the key's named parts. One on a part seeks. */
  readonly where?: (Where<C> & PartsWhere<PartsByName<K>>) | undefined;
}

/** Conditions by the names of the parts `M`. */
type PartsWhere<M> = { readonly [N in keyof M]?: FieldCondition<M[N]> };

/** The option of a table's `scan` that yields one record of each group. */
export interface FirstOfOption<K> {
  /**
   * The name of a part of the key. The records that share their key up to that part are a group, of
   * which the scan yields the first that passes the bounds and `where`.
   */
  readonly firstOf?: (keyof PartsByName<K> & string) | undefined;
}

/** The options of `history`. By default it returns all versions that the table keeps. */
export type HistoryOptions = Pick<ReadOptions, 'versions' | 'timeRange' | 'asOf'>;

/** One version of a value. */
export interface FieldVersion<T> {
  readonly value: T;
  /** The timestamp of its cell. */
  readonly time: Date;
}

/** An event of `watch`. `row` and `key` are as in a scan. */
export type WatchEvent<Key, Values> =
  /** A current record, or one that was written and matches. */
  | { readonly kind: 'put'; readonly row: Key; readonly key: Uint8Array; readonly values: Values }
  /** The record was deleted, or no longer matches. */
  | { readonly kind: 'delete'; readonly row: Key; readonly key: Uint8Array }
  /** All current records have been yielded. */
  | { readonly kind: 'ready' }
  /** Forget all records: the watch begins again, and `ready` follows again. */
  | { readonly kind: 'reset' };
