/**
 * Allocates and recycles the arrays of B+tree nodes, in units of 128 entries from buffers of 32
 * units. One buffer for each node would be simpler, but every new buffer adds GC pressure, and GC
 * pauses grow with their number.
 */

const ENTRY_SIZE = 12;
const PREFIX_SIZE = 8;
const UNIT_ENTRIES = 128;
const UNIT_SIZE: number = UNIT_ENTRIES * ENTRY_SIZE;
const UNITS = 32;
const UNITS_FIRST = 8;
/** Buffers looked at for a gap before a new one is made. */
const LOOK_MAX = 64;

/** A buffer of units. Bit i of `free` is set if unit i is free. */
interface Arena {
  readonly buffer: ArrayBuffer;
  free: number;
  /** Whether it is in the list of those with gaps. */
  listed: boolean;
}

/** The arrays of one node. */
export interface NodeArrays {
  readonly prefixes: Float64Array;
  readonly refs: Int32Array;
  readonly capacity: number;
  /** Null: these have a buffer of their own. */
  readonly arena: Arena | null;
  readonly unit: number;
}

/** Owned by one index. */
export class NodePool {
  /** Bytes allocated: what nodes use, and gaps. */
  bytes = 0;
  readonly #withGaps: Arena[] = [];
  #lookAt = 0;

  /**
   * Returns uninitialized arrays for `capacity` entries. Only multiples of a unit come from the
   * pool, so a nearly empty store allocates no pool buffer.
   */
  take(capacity: number): NodeArrays {
    const units = capacity / UNIT_ENTRIES;
    if (!Number.isInteger(units) || units > UNITS) {
      this.bytes += capacity * ENTRY_SIZE;
      return arraysIn(new ArrayBuffer(capacity * ENTRY_SIZE), 0, capacity, null, 0);
    }
    const arena = this.#findArena(units);
    const unit = lowestBit(gapsOf(arena.free, units));
    arena.free &= ~maskOf(unit, units);
    return arraysIn(arena.buffer, unit * UNIT_SIZE, capacity, arena, unit);
  }

  /** Takes arrays back that no node uses any more. */
  give(arrays: NodeArrays): void {
    const { arena, capacity, unit } = arrays;
    if (arena === null) {
      this.bytes -= capacity * ENTRY_SIZE; // The collector frees it.
      return;
    }
    arena.free |= maskOf(unit, capacity / UNIT_ENTRIES);
    if (!arena.listed) this.#list(arena);
  }

  /**
   * Returns an arena with `units` consecutive free units, by next fit or else by allocating one.
   */
  #findArena(units: number): Arena {
    const list = this.#withGaps;
    for (let looks = 0; looks < Math.min(LOOK_MAX, list.length); looks++) {
      if (this.#lookAt >= list.length) this.#lookAt = 0;
      const arena = list[this.#lookAt]!;
      if (gapsOf(arena.free, units) !== 0) return arena;
      if (arena.free === 0) this.#unlist(this.#lookAt);
      else this.#lookAt++;
    }
    return this.#newArena(units);
  }

  /** The first buffers are small: a store of a few hundred cells does not need 32 units. */
  #newArena(least: number): Arena {
    const units = this.bytes < UNITS * UNIT_SIZE ? Math.max(least, UNITS_FIRST) : UNITS;
    const buffer = new ArrayBuffer(units * UNIT_SIZE);
    this.bytes += buffer.byteLength;
    const arena: Arena = { buffer, free: maskOf(0, units), listed: false };
    this.#list(arena);
    return arena;
  }

  #list(arena: Arena): void {
    arena.listed = true;
    this.#withGaps.push(arena);
  }

  #unlist(index: number): void {
    const list = this.#withGaps;
    list[index]!.listed = false;
    list[index] = list.at(-1)!;
    list.pop();
  }
}

function arraysIn(
  buffer: ArrayBuffer,
  at: number,
  capacity: number,
  arena: Arena | null,
  unit: number,
): NodeArrays {
  const prefixes = new Float64Array(buffer, at, capacity);
  const refs = new Int32Array(buffer, at + capacity * PREFIX_SIZE, capacity);
  return { prefixes, refs, capacity, arena, unit };
}

/** Returns a mask of the positions at which `units` consecutive units are free. */
function gapsOf(free: number, units: number): number {
  let gaps = free;
  for (let i = 1; i < units; i++) gaps &= free >>> i;
  return gaps;
}

function maskOf(unit: number, units: number): number {
  return (units === UNITS ? -1 : (1 << units) - 1) << unit;
}

function lowestBit(bits: number): number {
  return 31 - Math.clz32(bits & -bits);
}
