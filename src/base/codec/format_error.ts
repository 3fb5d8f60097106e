/** Damage found by a pure decoder that does not know where its bytes came from; the reader adds file and offset. */
import { CorruptionException, StoreException, isError } from '../../io/index.ts';

/** `locate` turns it into a CorruptionException; only of stream codecs it leaves this folder, and is caught with all others. */
export class FormatFault extends Error {
  override readonly name = 'FormatFault';
}

/** A pure decoder met a valid feature that Cellar does not implement; the message names it. */
export class UnsupportedFault extends Error {
  override readonly name = 'UnsupportedFault';
}

/** A file is intact and uses a feature that Cellar cannot read. */
export class UnsupportedFormatException extends StoreException {
  readonly code: string = 'UnsupportedFormatException';
  readonly retryable: boolean = false;
  readonly path: string;

  constructor(
    feature: string,
    path: string,
    remedy: string = "move the table with HBase's Export",
  ) {
    super(`cannot read ${path}: ${feature} is not supported; ${remedy}`);
    this.path = path;
  }
}

/** Checks a fact about bytes from outside. */
export function check(holds: boolean, what: string): asserts holds {
  if (!holds) throw new FormatFault(what);
}

/**
 * The error to throw for one met while decoding what stands at `offset` of `path`. Range errors are included: a typed
 * array refuses an offset that only damaged bytes can hold.
 */
export function locate(error: unknown, path: string, offset: number): unknown {
  if (error instanceof UnsupportedFault) return new UnsupportedFormatException(error.message, path);
  if (error instanceof FormatFault || (isError(error) && error.name === 'RangeError')) {
    return new CorruptionException(error.message, path, offset, { cause: error });
  }
  return error;
}
