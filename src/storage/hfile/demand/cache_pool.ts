/**
 * Divides one budget among the block caches of several stores. A cache that is being read may grow
 * to twice its content, as far as the others that are being read leave room. The rest of the budget
 * lets idle caches keep their blocks.
 */
import { inMicrotask } from '../../../io/index.ts';
import type { Clock } from '../../../io/index.ts';
import type { BlockCache } from '../block_cache.ts';

/** This part of the budget is divided evenly, so that no cache is left without its index blocks. */
const EVEN_SHARE = 1 / 8;
const DIVIDE_MS = 50;
const IDLE_MS = 5000;

interface Member {
  readonly cache: BlockCache;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly bytesMax: number;
  budgetBytes: number;
  lookups: number;
  readMs: number;
}

export class CachePool {
  readonly #bytesMax: number;
  readonly #members = new Set<Member>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Adds a cache, which never gets more than its present budget. Returns the function to leave. */
  join(cache: BlockCache, clock: Member['clock']): () => void {
    const bytesMax = cache.budgetBytes;
    const member = { cache, clock, bytesMax, budgetBytes: 0, lookups: 0, readMs: -Infinity };
    let dueMs = 0;
    cache.onMisses = (): void => {
      if (cache.budgetBytes === bytesMax || clock.monotonicMs() < dueMs) return;
      // A division visits every cache, so each may ask less often when there are many.
      dueMs = clock.monotonicMs() + DIVIDE_MS + 2 * this.#members.size;
      inMicrotask(() => this.#divide());
    };
    this.#members.add(member);
    this.#divide();
    return () => {
      this.#members.delete(member);
      this.#divide();
    };
  }

  #divide(): void {
    const members = [...this.#members];
    for (const member of members) member.budgetBytes = 0;
    const evenBytes = (EVEN_SHARE * this.#bytesMax) / members.length;
    let leftBytes = grant(members, this.#bytesMax, () => evenBytes);
    leftBytes = grant(members.filter(isBeingRead), leftBytes, (used) => 2 * (used + evenBytes));
    leftBytes = grant(members, leftBytes, (used) => used);
    grant(members, leftBytes, () => Infinity);
    for (const { cache, budgetBytes } of members) cache.resize(budgetBytes);
  }
}

function isBeingRead(member: Member): boolean {
  const { hits, misses } = member.cache.metrics();
  const lookups = hits + misses + member.cache.indexes.hits + member.cache.pages.hits;
  const nowMs = member.clock.monotonicMs();
  if (lookups !== member.lookups) member.readMs = nowMs;
  member.lookups = lookups;
  return nowMs - member.readMs < IDLE_MS;
}

/** Raises the budgets towards what each wants, by equal amounts. Returns the bytes that are left. */
function grant(
  members: readonly Member[],
  bytes: number,
  wanted: (usedBytes: number) => number,
): number {
  const claims = members.map((member) => {
    const { cache, bytesMax, budgetBytes } = member;
    const goal = Math.min(bytesMax, wanted(cache.budgetBytes - cache.freeBytes));
    return { member, lacking: Math.max(0, goal - budgetBytes) };
  });
  let leftBytes = bytes;
  for (const [i, { member, lacking }] of claims.sort((a, b) => a.lacking - b.lacking).entries()) {
    const granted = Math.floor(Math.min(lacking, leftBytes / (claims.length - i)));
    member.budgetBytes += granted;
    leftBytes -= granted;
  }
  return leftBytes;
}
