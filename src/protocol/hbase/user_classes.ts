/** Filters and comparators of classes that are not HBase's own. */
import type { Comparator } from '../../base/filter/index.ts';
import { DoNotRetryIOException } from '../../base/model/index.ts';
import type { FilterMaker } from '../../base/model/index.ts';
import type { ProtoReader } from './proto_reader.ts';

/** Runs such classes elsewhere. The messages are views of a request. */
export interface UserClasses {
  /** Takes a whole Filter message, in which any class may be unknown. */
  filter(message: Uint8Array, isScan: boolean): FilterMaker;
  /** Takes the Comparator message of a condition. `isEmpty`: the comparator has no value. */
  comparator(message: Uint8Array): { readonly comparator: Comparator; readonly isEmpty: boolean };
}

class UnknownClassException extends DoNotRetryIOException {}

/** Returns the error of an HBase that lacks the class. */
export const classNotFound = (className: string, remedy: string = ''): DoNotRetryIOException =>
  new UnknownClassException(`java.lang.ClassNotFoundException: ${className}${remedy}`);

/** Returns what `read` makes of a message or, if a class is unknown, what `delegate` makes of it. */
export function readOrDelegate<T>(
  reader: ProtoReader,
  classes: UserClasses | undefined,
  read: (reader: ProtoReader) => T,
  delegate: (classes: UserClasses, message: Uint8Array) => T,
): T {
  const { buf, at, end } = reader;
  try {
    return read(reader);
  } catch (error) {
    if (!(error instanceof UnknownClassException) || classes === undefined) throw error;
    return delegate(classes, buf.subarray(at, end));
  }
}
