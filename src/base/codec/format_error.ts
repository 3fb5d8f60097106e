/**
 * Errors of decoders. A decoder does not know where its bytes came from, so the file's reader adds
 * the path and the offset with `locate`.
 */
import { CorruptionException, StoreException, isError } from '../../io/index.ts';

/**
 * Damaged input. `locate` turns it into a CorruptionException. The callers of stream codecs instead
 * catch it together with all other errors.
 */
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
