/** The failure of a push or a pull. */
import { StoreException } from '../../io/index.ts';

/** A push or pull was refused or cannot finish. The message names the remedy. */
export class MigrationException extends StoreException {
  readonly code: string = 'MigrationException';
  readonly retryable: boolean = false;
}
