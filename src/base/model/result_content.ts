/**
 * Shows the data of a Result to deep equality and `console.log`, which cannot see its private bytes.
 *
 * Deep equality compares own enumerable properties. Decoding into one, or defining a getter on each
 * result, would slow every read. So a result holds a Proxy, which costs two small
 * allocations and decodes only when a comparison looks inside.
 */
import { isUtf8 } from 'node:buffer';
import { toStringBinary } from '../cell/index.ts';

/** The part of a Result that is read here. */
interface ResultData {
  readonly row: Uint8Array;
  readonly cells: readonly {
    readonly family: string;
    readonly qualifier: Uint8Array;
    readonly ts: bigint;
    readonly type: string;
    readonly value: Uint8Array;
  }[];
}

/** Returns UTF-8 as a string and other bytes as a Buffer, so that different bytes never look alike. */
function textOrBytes(bytes: Uint8Array): string | Buffer {
  const copy = Buffer.from(bytes);
  return isUtf8(copy) ? copy.toString('utf8') : copy;
}

/** Returns the row, and the column, timestamp and value of each cell. TSOs are left out. */
export function describeContent({ row, cells }: ResultData): Record<string, unknown> {
  return {
    row: textOrBytes(row),
    cells: cells.map(({ family, qualifier, ts, type, value }) => {
      const name = textOrBytes(qualifier);
      return {
        column: typeof name === 'string' ? `${family}:${name}` : [family, name],
        ts,
        ...(type === 'Put' ? { value: textOrBytes(value) } : { type }),
      };
    }),
  };
}

/** Returns `family:qualifier`. A qualifier that is not UTF-8 is in HBase's `\xNN` form. */
export function columnName(family: string, qualifier: Uint8Array): string {
  const name = textOrBytes(qualifier);
  return `${family}:${typeof name === 'string' ? name : toStringBinary(qualifier)}`;
}

/** The target is a holder, not the result: a Proxy cannot add properties to a frozen target. */
const CONTENT_TRAPS: ProxyHandler<{ readonly result: ResultData }> = {
  ownKeys: () => ['row', 'cells'],
  has: ({ result }, key) => key in describeContent(result),
  get: ({ result }, key) => Reflect.get(describeContent(result), key) as unknown,
  getOwnPropertyDescriptor: ({ result }, key) =>
    Object.getOwnPropertyDescriptor(describeContent(result), key),
};

/** Returns an object that behaves as `describeContent(result)`, but decodes only when it is read. */
export const lazyContent = (result: ResultData): object => new Proxy({ result }, CONTENT_TRAPS);
