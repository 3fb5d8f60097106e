/**
 * The lock of a bucket's merges and deletions. A caller writes `.lock-<16 hex digits>` and then
 * lists the claims, so of two callers at least one sees the other, and steps back. The holder
 * rewrites its object while it works. Ages are differences of the server's times.
 */
import { BucketException, FolderLockedException } from '../../../io/index.ts';
import type { Bucket, Env, Timer } from '../../../io/index.ts';
import type { Work } from '../../common/index.ts';
import type { Change } from './storage.ts';

const PREFIX = '.lock-';
const RENEW_MS = 10_000;
/** The holder gives up after half of this, which leaves time for its requests to arrive. */
const EXPIRY_MS = 120_000;
const REST_MS = 1000;
const CONTENT: Uint8Array = Uint8Array.of(10);

export const isLockKey = (key: string): boolean => key.startsWith(PREFIX);

/** The holder of the lock may be dead. */
export class BucketLockedException extends FolderLockedException {}

interface LockOptions {
  readonly bucket: Bucket;
  readonly url: string;
  readonly waitMs: number;
}

/** Runs `change` under the lock. Throws FolderLockedException after `waitMs`, and BucketException. */
export async function withBucketLock<T>(
  work: Work,
  { bucket, url, waitMs }: LockOptions,
  change: Change<T>,
): Promise<T> {
  const { clock, random, timers } = work.env;
  const untilMs = clock.monotonicMs() + waitMs;
  for (;;) {
    const claim = new Claim(work.env, bucket, url);
    try {
      if (await claim.take()) return await change(() => claim.confirm());
    } finally {
      await claim.release();
    }
    if (clock.monotonicMs() >= untilMs) {
      const message = `another process is merging or deleting backups in ${url}: try again later`;
      throw new BucketLockedException(message, url, { pid: 0, address: null });
    }
    await timers.sleep(REST_MS + random.int(REST_MS));
    work.check();
  }
}

class Claim {
  readonly #env: Env;
  readonly #bucket: Bucket;
  readonly #url: string;
  readonly #key: string;
  #writtenAtMs: number;
  #timer: Timer | null = null;
  #renewal: Promise<void> = Promise.resolve();

  constructor(env: Env, bucket: Bucket, url: string) {
    this.#env = env;
    this.#bucket = bucket;
    this.#url = url;
    this.#key = PREFIX + Buffer.from(env.random.bytes(8)).toString('hex');
    this.#writtenAtMs = env.clock.monotonicMs();
  }

  /** Returns false if another caller has a claim that has not expired. */
  async take(): Promise<boolean> {
    await this.#bucket.put(this.#key, CONTENT);
    this.#renewLater();
    const objects = await this.#bucket.list(PREFIX, true);
    const nowMs = objects.get(this.#key)?.modifiedMs;
    if (nowMs === undefined) {
      const message = `cannot lock ${this.#url}: its listing lacks an object that was just written`;
      throw new BucketException(message, this.#url);
    }
    for (const [key, { modifiedMs }] of objects) {
      if (key === this.#key) continue;
      if (Math.abs(nowMs - modifiedMs) < EXPIRY_MS) return false;
      await this.#bucket.delete(key);
    }
    return true;
  }

  confirm(): void {
    if (this.#env.clock.monotonicMs() - this.#writtenAtMs < EXPIRY_MS / 2) return;
    throw new BucketException(`the lock of ${this.#url} has expired: try again`, this.#url);
  }

  /** Never throws: a claim that cannot be deleted expires. */
  async release(): Promise<void> {
    await this.#renewal;
    this.#timer?.cancel();
    await Promise.allSettled([this.#bucket.delete(this.#key)]);
  }

  #renewLater(): void {
    this.#timer = this.#env.timers.after(RENEW_MS, () => {
      // `confirm` reports renewals that keep failing.
      this.#renewal = Promise.allSettled([this.#renew()]).then(() => this.#renewLater());
    });
  }

  async #renew(): Promise<void> {
    const atMs = this.#env.clock.monotonicMs();
    await this.#bucket.put(this.#key, CONTENT);
    // After a gap another caller may have held the lock, so the claim stays expired.
    this.confirm();
    this.#writtenAtMs = atMs;
  }
}
