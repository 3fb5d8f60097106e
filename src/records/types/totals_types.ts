/** The public types of `aggregate`. `C` stands for a table's fields, and `K` for its key. */
import type { AsOf, Bytes } from '../../base/model/requests.ts';
import type { TemporalDuration } from '../../base/model/temporal.ts';
import type { DefaultField, RequiredField } from './fields.ts';
import type { PartsByName } from './ordered_key.ts';
import type { NamedValue, ValueName } from './query_types.ts';

/** The names of the values of a type `T`. */
type NameOfType<C, T, N = ValueName<C>> = N extends string
  ? NamedValue<C, N> extends T
    ? N
    : never
  : never;

/** The values that have an order. */
type Ordered = string | number | bigint | Date | Uint8Array;
/** The position that a key of a tuple stands for. */
type ToNumber<I> = I extends `${infer N extends number}` ? N : never;

/** The name of a value that has a sum. */
export type SummedName<C> = NameOfType<C, number | bigint>;
/** The names of the key's parts of a type `T`. */
type PartOfType<K, T, P = PartsByName<K>> = {
  [N in keyof P & string]: P[N] extends T ? N : never;
}[keyof P & string];

/** The positions of the key's parts that may have the type `T`. */
type PositionOfType<K, T> = K extends Bytes
  ? never
  : { [I in keyof K & string]: [Extract<K[I], T>] extends [never] ? never : ToNumber<I> }[keyof K &
      string];

/** A field, a key of a map, or a part of the key, of a type `T`. */
type Grouped<C, K, T> = NameOfType<C, T> | PartOfType<K, T> | PositionOfType<K, T>;

/** Groups a date by the start of its interval. */
interface Intervals<N> {
  /** The field or the part of the key that has the date. */
  readonly of: N;
  /** The length of an interval, with a unit, such as `'5m'`. Intervals count from the Unix epoch. */
  readonly every: string | TemporalDuration;
}

/** The name of a value or a part of the key that has a least and a greatest. */
export type OrderedName<C, K> = NameOfType<C, Ordered> | PartOfType<K, Ordered>;
/** The option `groupBy`, if a call has it. */
export type Grouping<C, K> =
  | readonly (Grouped<C, K, Ordered | boolean> | Intervals<Grouped<C, K, Date>>)[]
  | undefined;

/** The options that bound a range. */
type RangeName = 'prefix' | `${'start' | 'stop'}${'' | 'Inclusive'}` | `${'gt' | 'lt'}${'' | 'e'}`;

/** The range and the `where` among the options of a `count`. */
export type TotalsRange<Options> = Pick<Options, keyof Options & (RangeName | 'where')>;

// One optional `groupBy` would hide from `G` that the caller's value may be undefined.
/** The options of `aggregate`, besides its range and `where`. */
export type AggregateOptions<G, S, L, H> = TotalsOptions<S, L, H> &
  (
    | {
        /** Fields, keys of maps, parts of the key, and intervals of dates. The result is a list. */
        readonly groupBy: G;
      }
    | {
        /** Default: no groups, and one result for all records. */
        readonly groupBy?: undefined;
      }
  );

/** The other options of `aggregate`. */
interface TotalsOptions<S, L, H> {
  /** The values to add up, of the codecs `int`, `long` and `double`. */
  readonly sum?: readonly S[];
  /** The values whose least is wanted. */
  readonly min?: readonly L[];
  /** The values whose greatest is wanted. */
  readonly max?: readonly H[];
  /** The time to read at. Default: the current state. */
  readonly asOf?: AsOf;
  /** Stops the read, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** A value that every record has is `None` only if there is no record. Any other may be null. */
type ValueOr<C, K, N, None> =
  | NamedValue<C, N>
  | (N extends keyof C
      ? C[N] extends RequiredField<unknown> | DefaultField<unknown>
        ? None
        : null
      : N extends keyof PartsByName<K>
        ? PartsByName<K>[N] | None
        : null);

/** The totals of some records. A record that lacks a value is left out of its sum and extremes. */
export interface Totals<
  C,
  S extends string,
  L extends string,
  H extends string,
  None = null,
  K = Bytes,
> {
  /** The number of records, also of those that lack a value. */
  readonly count: number;
  /** Each sum, which is 0 without values. That of a `long` is a bigint of any size. */
  readonly sum: { [N in S]: NamedValue<C, N> extends bigint ? bigint : number };
  /** Each least value, or null. */
  readonly min: { [N in L]: ValueOr<C, K, N, None> };
  /** Each greatest value, or null. */
  readonly max: { [N in H]: ValueOr<C, K, N, None> };
}

/** The values of a group, in the order of the `groupBy` `G`. */
type GroupOf<C, K, G> = {
  -readonly [I in keyof G]: G[I] extends infer By
    ? By extends number
      ? K[By & keyof K]
      : By extends Intervals<infer N>
        ? N extends number
          ? Date
          : ValueOr<C, K, N, never>
        : ValueOr<C, K, By, never>
    : never;
};

/** The result of `aggregate`: the totals or, with the `groupBy` `G`, those of each group. */
export type Aggregated<
  C,
  K,
  G,
  S extends string,
  L extends string,
  H extends string,
> = G extends undefined
  ? Totals<C, S, L, H, null, K>
  : (Totals<C, S, L, H, never, K> & { readonly group: GroupOf<C, K, G> })[];
