/** A failure of the protocol rather than of a call. It is sent as a TApplicationException. */
export class ApplicationError extends Error {
  override readonly name = 'ApplicationError';
  /** The type of the TApplicationException. */
  readonly kind: number;

  constructor(message: string, kind: number = PROTOCOL_ERROR) {
    super(message);
    this.kind = kind;
  }
}

/** On the wire: types of TApplicationException. */
export const UNKNOWN_METHOD = 1;
export const INVALID_MESSAGE_TYPE = 2;
export const INTERNAL_ERROR = 6;
const PROTOCOL_ERROR = 7;

/** Returns the error as an ApplicationError. */
export function malformed(error: unknown): ApplicationError {
  if (error instanceof ApplicationError) return error;
  const cause = error instanceof Error ? error.message : String(error);
  return new ApplicationError(`cannot read the Thrift request: ${cause}`);
}
