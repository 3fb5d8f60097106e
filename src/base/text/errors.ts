import { DoNotRetryIOException } from '../model/index.ts';

/** A file cannot be read without guessing. The message names the file, the cause and the remedy. */
export class UnreadableFileException extends DoNotRetryIOException {
  override readonly code: string = 'UnreadableFileException';
}
