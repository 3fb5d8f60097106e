/** How far the oracle may be ahead of the clock. */

/** The oracle may be this far ahead of the greatest time that the clock has shown. */
export const LEAD_MAX_MS = 100;
/** A crash adds the oracle's window, until the clock has caught up. */
export const CRASH_LEAD_MAX_MS = 1000 + LEAD_MAX_MS;

/**
 * The lead that an open may keep, but not enlarge, after the clock was set back. Each recovery moves
 * the oracle past the times of its rows, so the lead can outlast the clock's return to its greatest
 * time. It ends when a crash alone could have caused it.
 */
export class KeptLead {
  #leadMs = 0;
  #isSetBack = false;

  get ms(): number {
    return this.#isSetBack ? this.#leadMs : 0;
  }

  /** Notes a jump of the clock. */
  stepped(deltaMs: number): void {
    this.#leadMs -= deltaMs;
    if (deltaMs < 0) this.#isSetBack = true;
  }

  /** Notes the end of a life. `isClockBehind`: the clock is below the greatest time that it has shown. */
  ended(leadMs: number, isClockBehind: boolean): void {
    this.#leadMs = leadMs;
    this.#isSetBack &&= isClockBehind || leadMs > CRASH_LEAD_MAX_MS;
  }
}
