/** The examples of the last release's manual that fail on this tree. Each release begins with none. */

export interface Break {
  /** The page in the last release, or `the docstrings`. */
  readonly page: string;
  /** Words of the entry under *Upgrading* that tells a user what to write. */
  readonly entry: string;
  /** The example's code, and what a user writes in its place who follows that entry. */
  readonly was: string;
  readonly now: string;
}

export const BREAKS: readonly Break[] = [];
