/** The progress and cancellation of a long-running job. */
import { StoreException } from '../../io/index.ts';

/** Ctrl-C or `isStopped` cancelled an operation. Its work is undone or can be resumed, as its documentation says. */
export class InterruptedIOException extends StoreException {
  readonly code: string = 'InterruptedIOException';
  readonly retryable: boolean = true;
}

/** The progress of a long-running job. */
export interface WorkFigures {
  /** What is being done now, e.g. a table's name. */
  readonly what: string;
  /** The bytes processed so far, as counted in the output. */
  readonly bytes: number;
  /** The bytes of the whole job, or 0 while that is not known. */
  readonly bytesTotal: number;
  readonly rows: number;
  readonly cells: number;
}
