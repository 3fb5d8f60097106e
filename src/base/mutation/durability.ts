/** Durability levels as numbers, weakest first. Log records store them: they never change. */
import { IllegalArgumentException, shown } from '../model/index.ts';
import type { Durability } from '../model/index.ts';

/** Not logged (HBase: Durability). */
export const SKIP_WAL = 1;
/** On the disk within a bounded time. */
export const ASYNC_WAL = 2;
/** Handed to the operating system: survives a killed process. */
export const SYNC_WAL = 3;
/** On the disk. */
export const FSYNC_WAL = 4;

/** Returns the number of a durability that a caller requested, 0 for none. Throws IllegalArgumentException. */
export function toDurability(word: Durability | undefined): number {
  if (word === undefined || word === 'USE_DEFAULT') return 0;
  const durability = durabilityNumber(word);
  if (durability !== 0) return durability;
  throw new IllegalArgumentException(`durability ${shown(word)} is unknown`);
}

/** Returns the number of a descriptor's durability; 0 for USE_DEFAULT and for any other word. */
export function durabilityNumber(word: string): number {
  switch (word) {
    case 'SKIP_WAL':
      return SKIP_WAL;
    case 'ASYNC_WAL':
      return ASYNC_WAL;
    case 'SYNC_WAL':
      return SYNC_WAL;
    case 'FSYNC_WAL':
      return FSYNC_WAL;
    default:
      return 0;
  }
}

const WORDS = ['USE_DEFAULT', 'SKIP_WAL', 'ASYNC_WAL', 'SYNC_WAL', 'FSYNC_WAL'] as const;

/** Returns the name of a durability's number. */
export const durabilityWord = (durability: number): Durability => WORDS[durability]!;
