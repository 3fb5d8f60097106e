/** The network between the containers and their bucket: its speed, and its passing troubles. */
import { BucketException } from '../../../../src/io/index.ts';
import type { Bucket, Env, SeededRandom, SimEnv } from '../../../../src/io/index.ts';
import { type Transmission, sendWithRetries } from '../../../../src/io/bucket/retries.ts';

/** So many bytes of a backup's files stand for a megabyte, which keeps large stores cheap. */
export const MEGABYTE = 4000;
const MEGABYTES_PER_SECOND = 20;
/** A bucket that counts as healthy has one trouble in this time at most. */
const TROUBLE_EVERY_MS = 30_000;

class SlowDown extends BucketException {}

export class Link {
  readonly #machine: SimEnv;
  readonly #random: SeededRandom;
  readonly #latencyMs: number;
  readonly #writtenMs = new Map<string, number>();
  #freeMs = 0;
  #troubledMs = -Infinity;
  /** The number of requests before the one that gets no reply. Negative: there is none. */
  #lostIn = -1;
  #busyUntilMs = 0;
  /** Until then a key takes one write a second, as on Cloudflare R2. */
  #limitedUntilMs = 0;

  constructor(machine: SimEnv, random: SeededRandom) {
    this.#machine = machine;
    this.#random = random;
    this.#latencyMs = random.int(50);
  }

  get #nowMs() {
    return this.#machine.clock.monotonicMs();
  }

  /** Perhaps loses one of the next requests, or throttles them. */
  trouble() {
    if (this.#nowMs - this.#troubledMs < TROUBLE_EVERY_MS || this.#random.chance(0.5)) return;
    this.calm();
    const kind = this.#random.int(3);
    if (kind === 0) this.#lostIn = this.#random.int(12);
    if (kind === 1) this.#busyUntilMs = this.#nowMs + this.#random.int(3000);
    if (kind === 2) this.#limitedUntilMs = this.#nowMs + TROUBLE_EVERY_MS / 2;
  }

  /** Ends the present trouble, and allows no new one for a while. */
  calm() {
    this.#troubledMs = this.#nowMs;
    this.#lostIn = -1;
    this.#busyUntilMs = this.#limitedUntilMs = 0;
  }

  /** Returns `bucket` as a process with this `env` sees it through the link. */
  connect(env: Env, bucket: Bucket, signal?: AbortSignal): Bucket {
    const classify = (error: unknown) => (error instanceof SlowDown ? 'busy' : 'final');
    const send = <T>(call: () => Promise<T>, writtenKey: string | null = null, bytes = 0) =>
      sendWithRetries(env, { classify, signal }, async (transmission) => {
        await this.#upload(env, bytes, transmission);
        return this.#deliver(call, writtenKey);
      });
    return {
      probe: () => bucket.probe(),
      list: (prefix) => send(() => bucket.list(prefix)),
      get: (key) => send(() => bucket.get(key)),
      getCurrent: (key) => send(() => bucket.getCurrent(key)),
      put: (key, ...rest) => send(() => bucket.put(key, ...rest), key),
      swap: (key, ...rest) => send(() => bucket.swap(key, ...rest), key),
      delete: (key) => send(() => bucket.delete(key)),
      download: async (key, use) => {
        const bytes = await send(() => bucket.get(key));
        for (let at = 0; at < (bytes?.length ?? 0); at += MEGABYTE) {
          const chunk = bytes!.subarray(at, at + MEGABYTE);
          await this.#carry(env, chunk.length, signal);
          await use(chunk);
        }
        return bytes !== null;
      },
      upload: (key) => {
        const sink = bucket.upload(key);
        let size = 0;
        const write = (bytes: Uint8Array) => {
          size += bytes.length;
          return sink.write(bytes);
        };
        return { ...sink, write, finish: () => send(() => sink.finish(), key, size) };
      },
    };
  }

  async #upload(env: Env, bytes: number, { controller, onProgress }: Transmission) {
    for (let at = 0; at < bytes; at += MEGABYTE) {
      await this.#carry(env, Math.min(MEGABYTE, bytes - at), controller.signal);
      onProgress(at);
    }
  }

  /** Transfers take turns, a chunk each, so they share the bandwidth. */
  async #carry({ timers }: Env, bytes: number, signal?: AbortSignal) {
    const ms = Math.ceil((1000 * bytes) / MEGABYTE / MEGABYTES_PER_SECOND);
    this.#freeMs = Math.max(this.#freeMs, this.#nowMs) + ms;
    await timers.sleep(this.#freeMs - this.#nowMs);
    signal?.throwIfAborted();
  }

  async #deliver<T>(call: () => Promise<T>, writtenKey: string | null): Promise<T> {
    await this.#machine.timers.sleep(this.#latencyMs);
    if (this.#lostIn-- === 0) {
      if (this.#random.chance(0.5)) await Promise.allSettled([call()]);
      return new Promise(() => undefined);
    }
    const nowMs = this.#nowMs;
    const isHot = nowMs - (this.#writtenMs.get(writtenKey ?? '') ?? -Infinity) < 1000;
    if (nowMs < this.#busyUntilMs || (nowMs < this.#limitedUntilMs && isHot)) {
      throw new SlowDown('the server asks to slow down', '');
    }
    if (writtenKey !== null) this.#writtenMs.set(writtenKey, nowMs);
    return call();
  }
}
