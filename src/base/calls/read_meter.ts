/** How a server counts the rows that it reads for one call, and delays the reads that do not fit. */
export interface ReadMeter {
  /** Counts bytes that the call holds from now on. */
  add(bytes: number): void;
  /**
   * Returns null if the call may read on. Otherwise returns a promise of the end of its wait, which
   * always comes and never rejects.
   */
  whenFits(): Promise<void> | null;
}

/** The size of a row is known only when it has been read, so a call begins with few gets at once. */
export const GETS_AT_FIRST = 8;
export const GETS_AT_ONCE_MAX = 256;
/** Later, it reads this much at once if its rows are like the earlier ones. */
export const BYTES_AT_ONCE: number = 8 * 1024 * 1024;
