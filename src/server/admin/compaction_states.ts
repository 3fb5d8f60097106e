/** Tracks the compactions that clients have requested, of a region or of a table's MOB files. */

/** Numbers on the wire: GetRegionInfoResponse.CompactionState. */
const NONE = 0;
const MINOR = 1;
const MAJOR = 2;
const MAJOR_AND_MINOR = 3;

export class CompactionStates {
  readonly #running = new Map<object, { minor: number; major: number }>();

  /** Records a compaction of `what` until `work` settles. `failed` is called with its error. */
  begin(
    what: object,
    isMajor: boolean,
    work: Promise<void>,
    failed: (error: unknown) => void,
  ): void {
    const counts = this.#running.getOrInsert(what, { minor: 0, major: 0 });
    const kind = isMajor ? 'major' : 'minor';
    counts[kind]++;
    void work.catch(failed).finally(() => {
      counts[kind]--;
      if (counts.minor + counts.major === 0) this.#running.delete(what);
    });
  }

  of(what: object): number {
    const counts = this.#running.get(what);
    if (counts === undefined) return NONE;
    if (counts.minor > 0 && counts.major > 0) return MAJOR_AND_MINOR;
    return counts.major > 0 ? MAJOR : MINOR;
  }
}
