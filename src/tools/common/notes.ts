/** Adds to an error what the user must know of the failed work, such as a kept snapshot's name. */

const NOTES = new WeakMap<Error, string>();

/** Appends a sentence to the error's message, and keeps it for `noteOf`. */
export function addNote(error: Error, sentence: string): void {
  error.message += `. ${sentence}`;
  NOTES.set(error, sentence);
}

/** Returns the sentence of `addNote`, or undefined. */
export const noteOf = (error: Error): string | undefined => NOTES.get(error);
