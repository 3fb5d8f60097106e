/** Checks the records of typed writes, and brings their values into HBase's order of columns. */
import { compareBytes, putU32 } from '../../cell/index.ts';
import { isBytes } from '../../../io/index.ts';
import { booleanBytes } from './values.ts';
import { IllegalArgumentException } from '../errors.ts';
import type { ReadSpec } from '../read_spec.ts';
import type { Bytes, Condition, Value, Values } from '../requests.ts';
import { splitColumn, type Result } from '../result.ts';
import { codecs, encodeToStore, type Codec } from './codecs.ts';
import { formOf } from './in_place.ts';
import type { Form } from './in_place.ts';

export interface RankedColumn {
  /** The record's property. */
  readonly name: string;
  /** `family:qualifier`. */
  readonly column: string;
  readonly family: string;
  readonly qualifier: Uint8Array;
  readonly codec: Codec<unknown>;
  readonly form: Form;
  /** Its place in HBase's order of columns. */
  readonly rank: number;
}

/** A value of a put, or a number that is valid in its column's form, `int` or `double`. */
export type RankedValue = Value | number;

/** A write that depends on the stored record: an update or a replace, without options. */
export type RecordChange = RecordUpdate | { readonly method: 'replace'; readonly scope: ReadSpec };

export interface RecordUpdate {
  readonly method: 'update';
  /** Reads what makes a row a record. */
  readonly spec: ReadSpec;
  /** Null if every result is a record. */
  readonly keeps: ((result: Result) => boolean) | null;
  /** The same test for a `checkAndMutate`. */
  readonly presence: { readonly condition: Condition };
  /** Returns the error for a row that is no record. */
  readonly refusal: (row: Bytes) => Error;
}

const TRUE = booleanBytes(true);
const FALSE = booleanBytes(false);
const scratch = new DataView(new ArrayBuffer(8));

/** The checked values of one record, by the ranks of their columns. */
export class RankedRecord {
  readonly columns: readonly RankedColumn[];
  values: readonly (RankedValue | undefined)[];

  constructor(columns: readonly RankedColumn[], values: readonly (RankedValue | undefined)[]) {
    this.columns = columns;
    this.values = values;
  }

  /** Copies the bytes that `rank` may have borrowed. */
  own(): void {
    this.values = this.values.map((one) => (typeof one === 'object' ? Buffer.from(one) : one));
  }

  /** Returns the value of a put for a column that the record has. */
  valueAt(rank: number): Value {
    const value = this.values[rank]!;
    if (typeof value !== 'number') return value;
    const isInt = this.columns[rank]!.form === 'int';
    const bytes = new Uint8Array(isInt ? 4 : 8);
    scratch.setFloat64(0, value);
    putU32(bytes, 0, isInt ? value : scratch.getInt32(0));
    if (!isInt) putU32(bytes, 4, scratch.getInt32(4));
    return bytes;
  }

  /** Returns the `values` of a write, in the order that the memstore takes without a search. */
  toValues(): Values {
    const values: Record<string, Value> = {};
    for (const { column, rank } of this.columns) {
      if (this.values[rank] !== undefined) values[column] = this.valueAt(rank);
    }
    return values;
  }
}

export class RecordEncoder {
  readonly #names: readonly string[];
  readonly #columns: readonly RankedColumn[];
  readonly #byName: ReadonlyMap<string, RankedColumn>;
  /** The columns of the last record, in its order. The next one mostly has the same. */
  readonly #lastOrder: RankedColumn[] = [];

  /** `prefix` turns a property's name into its column's. */
  constructor(codecOf: ReadonlyMap<string, Codec<unknown>>, prefix: string) {
    this.#names = [...codecOf.keys()];
    this.#columns = [...codecOf]
      .map(([name, codec]) => ({ name, codec, ...splitColumn(prefix + name) }))
      .sort(
        (a, b) =>
          Buffer.from(a.family).compare(Buffer.from(b.family)) ||
          compareBytes(a.qualifier, b.qualifier),
      )
      .map(({ name, codec, family, qualifier }, rank) => {
        return { name, column: prefix + name, family, qualifier, codec, form: formOf(codec), rank };
      });
    this.#byName = new Map(this.#columns.map((column) => [column.name, column]));
  }

  /** Returns the rank of a field's column; -1 if the encoder has none. */
  rankOf(name: string): number {
    return this.#byName.get(name)?.rank ?? -1;
  }

  /**
   * Returns the record's own values. Throws IllegalArgumentException, naming the column. With
   * `borrows`, the values of `codecs.bytes` are not copied.
   */
  rank(record: object, borrows: boolean = false): RankedRecord {
    const values = new Array<RankedValue | undefined>(this.#columns.length);
    const usual = this.#lastOrder;
    let at = 0;
    // V8 reads the properties of a `for…in` by their places, and knows that they are its own.
    for (const name in record) {
      if (!Object.prototype.hasOwnProperty.call(record, name)) continue;
      const value = (record as Record<string, unknown>)[name];
      if (value === undefined) continue;
      if (usual[at]?.name !== name) usual[at] = this.#byName.get(name) ?? this.#refuse(name);
      const column = usual[at++]!;
      if (borrows && column.codec === codecs.bytes && isBytes(value)) values[column.rank] = value;
      else values[column.rank] = usualValue(column.form, value) ?? encodeWithCodec(column, value);
    }
    return new RankedRecord(this.#columns, values);
  }

  /** Returns the `values` of a write. Throws as `rank` does. */
  encode(record: object): Values {
    return this.rank(record).toValues();
  }

  #refuse(name: string): never {
    throw new IllegalArgumentException(
      `Cannot write ${name}: the table has no such field. Its fields include ${this.#names.join(', ')}`,
    );
  }
}

/** Returns undefined for a value that is left to the codec, which has the rules and the errors. */
function usualValue(form: Form, value: unknown): RankedValue | undefined {
  if (typeof value === 'string') return form === 'text' && value.isWellFormed() ? value : undefined;
  if (typeof value === 'number') {
    return form === 'double' || (form === 'int' && Object.is(value | 0, value)) ? value : undefined;
  }
  if (typeof value === 'bigint') {
    return form === 'long' && BigInt.asIntN(64, value) === value ? value : undefined;
  }
  if (typeof value !== 'boolean' || form !== 'boolean') return undefined;
  return value ? TRUE : FALSE;
}

/** Returns the bytes of a value. Throws IllegalArgumentException, naming the column. */
export function encodeWithCodec(
  { name, codec }: Pick<RankedColumn, 'name' | 'codec'>,
  value: unknown,
): Value {
  try {
    return encodeToStore(codec, value);
  } catch (cause) {
    const reason = cause instanceof IllegalArgumentException ? cause.message : String(cause);
    throw new IllegalArgumentException(`Cannot encode column ${name}: ${reason}`, { cause });
  }
}
