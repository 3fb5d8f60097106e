import { StoreException } from '../../io/index.ts';

export type ReaderErrorCode =
  | 'FEED_DISABLED'
  | 'FEED_GAP'
  | 'FEED_HAS_TTL'
  | 'NO_OLD_ROWS'
  | 'PIN_NOT_FOUND'
  | 'POSITION_LOST'
  | 'TOO_MANY_PINS';

/** A remote reader cannot have the pin or the rows' changes that it asks for. */
export class ReaderException extends StoreException {
  readonly code: ReaderErrorCode;
  readonly retryable: boolean;

  constructor(code: ReaderErrorCode, message: string) {
    super(message);
    this.code = code;
    this.retryable = code === 'TOO_MANY_PINS';
  }
}

/** Returns the FEED_HAS_TTL of a table's snapshot or changes. */
export function ttlRefusal(table: string, family: string): ReaderException {
  const cause = `cells of family ${family} have or had a time to live, and the feed reports no expiry`;
  return new ReaderException('FEED_HAS_TTL', `cannot follow table ${table}: ${cause}`);
}
