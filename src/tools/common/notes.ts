/** What a user must still learn when work has failed or was interrupted, such as a snapshot's name. */

const NOTES = new WeakMap<Error, string>();

/** Appends a sentence to the error's message, and keeps it for `noteOf`. */
export function addNote(error: Error, sentence: string): void {
  error.message += `. ${sentence}`;
  NOTES.set(error, sentence);
}

/** Returns the sentence of `addNote`, or undefined. */
export const noteOf = (error: Error): string | undefined => NOTES.get(error);
