import { StoreException } from '../../io/index.ts';

/**
 * A write or sync of the manifest failed (see `cause`). It accepts no edits until the next open.
 */
export class ManifestFailedException extends StoreException {
  readonly code: string = 'ManifestFailedException';
  readonly retryable: boolean = false;
}
