/** Decides what a pull does to a local table. It does no I/O. */

/**
 * | action  | the local table                           |
 * | ------- | ----------------------------------------- |
 * | create  | is absent                                 |
 * | fill    | exists and is empty                       |
 * | resume  | has part of this very copy                |
 * | replace | has cells: it is emptied after a snapshot |
 */
export type PullAction = 'create' | 'fill' | 'resume' | 'replace';

export interface PullFacts {
  readonly local: 'absent' | 'empty' | 'occupied';
  /**
   * The copy that an earlier run of the same pull has left. If the cluster's table may be another
   * one by now, the copy is `redundant` if that has all its cells, and `orphaned` if not.
   */
  readonly earlier: 'none' | 'resumable' | 'redundant' | 'orphaned';
  readonly replace: boolean;
}

/** Returns the action, or the reason why the pull is refused. */
export function planPull({
  local,
  earlier,
  replace,
}: PullFacts): PullAction | { readonly refusal: string } {
  if (earlier === 'resumable') return 'resume';
  if (local !== 'occupied') return local === 'absent' ? 'create' : 'fill';
  if (replace || earlier === 'redundant') return 'replace';
  return {
    refusal:
      earlier === 'orphaned'
        ? 'the table on the cluster is not known to be the one that an earlier pull began to copy, and it lacks cells of that copy. Give --replace to copy it from the start'
        : 'it is in use in this store. Give --replace to take a snapshot of it and empty it',
  };
}
