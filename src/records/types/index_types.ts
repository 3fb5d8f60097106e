/** The public types of indexes. `C` stands for a table's fields, and `I` for its indexes. */
import type { EntryOf, FieldRule, NamesOf, RequiredField } from './fields.ts';
import type { KeyInput, KeyPrefix } from './ordered_key.ts';
import type { AsOf } from '../../base/model/requests.ts';
import type { WhereOption } from './query_types.ts';
import type { ValueBounds } from './typed_requests.ts';

/** The name of a field that is no map and has no default. */
type IndexableName<C> = Exclude<keyof C, NamesOf<C, Exclude<FieldRule, RequiredField<unknown>>>> &
  string;

/** One index of a declaration. */
export interface IndexDeclaration<C> {
  /**
   * The fields by which it sorts. Maps and fields with a default are not allowed. Add ` desc` to a
   * name for the descending order. A record needs the first field to be in the index. If it lacks a
   * later one, it comes after those that have it.
   */
  readonly on: readonly (IndexableName<C> | `${IndexableName<C>} desc`)[];
  /** No two records may have the same values in all these fields. Absent ones never collide. Default false. */
  readonly unique?: boolean;
}

/** The indexes of a declaration by name. */
export type Indexes<C> = Readonly<Record<string, IndexDeclaration<C>>>;

/** The type of the field that the part `P` names. */
type PartValue<C, P> = EntryOf<
  C[(P extends keyof C ? P : P extends `${infer N} desc` ? N : never) & keyof C]
>;

/** The values of the parts `On`. */
type IndexValues<C, On> = { readonly [N in keyof On]: PartValue<C, On[N]> };

/** The values of the fields of the declared index `X`. */
export type IndexKey<C, X> = X extends { readonly on: infer On } ? IndexValues<C, On> : never;

/** The options of every read through an index. */
export interface IndexReadOptions<C> extends WhereOption<C> {
  /** The time to read at. One before the index was ready is refused. Default: the current state. */
  readonly asOf?: AsOf;
}

/**
 * A range of an index. Each bound is the first of its values `V`, and includes or excludes all
 * records that begin with them. A record that lacks a field of a bound or of the prefix is left out.
 */
export interface IndexScanOptions<C, V>
  extends IndexReadOptions<C>, ValueBounds<KeyPrefix<KeyInput<V>>> {
  /** The leading values that every record must have. */
  readonly prefix?: KeyPrefix<KeyInput<V>>;
  /** The values at which the read starts. Default: the first record. */
  readonly start?: KeyPrefix<KeyInput<V>>;
  /** Whether the records that begin with `start` are returned. Default true. */
  readonly startInclusive?: boolean;
  /** The values at which the read stops. Default: after the last record. */
  readonly stop?: KeyPrefix<KeyInput<V>>;
  /** Whether the records that begin with `stop` are returned. Default false. */
  readonly stopInclusive?: boolean;
  /** Reads against the order of the index, so that `start` is the upper end. Default false. */
  readonly reversed?: boolean;
  /** The most records to return. Default: no limit. */
  readonly limit?: number | undefined;
  /** Stops the read, which then throws the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The progress of an index's build. */
export interface IndexProgress {
  readonly index: string;
  /** The records that this process has indexed so far. */
  readonly records: number;
  readonly isDone: boolean;
}
