/**
 * Takes, renews and releases the lease of a target (chain/lease_note.ts). A lease has ended if it
 * has not changed for its duration while this process watched it, so no common clock is needed.
 *
 * Each run of the program identifies itself by a random token. The lease is `taking` while a write
 * of that token may have reached the target. It is renewed only while it is `held`, and is never
 * taken again once it was replaced or released. The store saves the token before it writes it to
 * the target, so that it recognizes the lease as its own after a restart.
 */
import { isDeepStrictEqual } from 'node:util';
import type { StoreParts, Logger } from '../../../core/engine/index.ts';
import { invariant, within } from '../../../io/index.ts';
import type { Env, FolderLock, Timer } from '../../../io/index.ts';
import { type ManifestReader, resolvePlace } from '../../../storage/manifest/index.ts';
import { DoNotRetryIOException } from '../../../base/model/index.ts';
import { LEASE_NAME, LeaseNote, handOver } from '../chain/lease_note.ts';
import type { LeaseState, Terms } from '../chain/lease_note.ts';
import { BackupException } from '../../common/errors.ts';
import {
  ReplacedException,
  describeReplaced,
  findClaim,
  hasHead,
  hasHeld,
  isClaimedAt,
  isRecorded,
  locateStore,
  readClaim,
  readOvertaken,
  saveClaim,
  saveOvertaken,
} from '../create/claim.ts';
import { claimKey, newKey, readKey } from '../create/destination.ts';
import { expectKeys, storageOf } from '../storage/index.ts';
import { Work } from '../../common/index.ts';
import { Fence } from './fence.ts';
import { LEASE_MS_DEFAULT } from './settings.ts';
import type { ScheduleSettings } from './settings.ts';
import type { TargetIo } from './target_io.ts';

const RENEWALS_PER_LEASE = 3;
/** A start waits for so many durations of the lease. */
const WAIT_LEASES = 10;
const POLL_MS_MAX = 500;
/** Long enough to send a lost request again. */
const RELEASE_WAIT_MS = 3000;

type State = 'free' | 'taking' | 'held' | 'replaced' | 'released';

/** A holder takes a lease again if an operator has given it a new folder of backups. */
const NEXT_STATES: Readonly<Record<State, readonly State[]>> = {
  free: ['taking', 'replaced', 'released'],
  taking: ['taking', 'held', 'replaced', 'released'],
  held: ['taking', 'replaced', 'released'],
  replaced: [],
  released: ['released'],
};

/** Returns whether the target can have a lease. If not, removes one that was copied there. */
export async function canLease(env: Env, dest: string): Promise<boolean> {
  const storage = storageOf(env, dest);
  if (await storage.canSwap()) return true;
  if ((await storage.list())?.includes(LEASE_NAME)) await storage.remove(LEASE_NAME);
  return false;
}

export class Lease {
  readonly note: LeaseNote;
  readonly fence: Fence;
  /** The time between two renewals. */
  readonly renewMs: number;
  /** The key of the target, once the lease has been taken. */
  key = '';
  /** The head when the lease was taken. */
  head: string | null = null;
  /** The last renewal found no head, as after the lease had vanished. */
  lacksHead = false;
  /** Set by a schedule, whose I/O can be abandoned, and which is told of a successor. */
  user: { readonly io: TargetIo; readonly onReplaced: () => void } | null = null;
  readonly #env: Env;
  readonly #token: string;
  readonly #durationMs: number;
  readonly #abandons = new Set<(message: string) => void>();
  #state: State = 'free';
  /** Set for an earlier holder's data folder, which takes writes only while it has the head. */
  #guarded: { readonly manifest: ManifestReader; readonly key: string } | null = null;
  /** Another holder has been seen, and the data folder has no record of that yet. */
  #hasSeenRival = false;
  /** Ends the wait of writes after a start. */
  #endStartWait: (() => void) | null = null;
  /** When the last renewal began. Only the wall clock runs while a machine is suspended. */
  #renewed = { monotonicMs: 0, wallMs: 0 };
  /** The version of another holder's note, and since when it has been seen. */
  #seen: { readonly etag: string | null; readonly sinceMs: number } | null = null;
  #lock: FolderLock | null = null;
  #timer: Timer | null = null;

  constructor(env: Env, { to, leaseMs = LEASE_MS_DEFAULT }: ScheduleSettings) {
    this.note = new LeaseNote(to);
    const isOvertaken = (): boolean => {
      this.#renewAfterPause();
      return this.#hasRival;
    };
    this.fence = new Fence(env.timers, isOvertaken, () => this.refusal());
    this.renewMs = leaseMs / RENEWALS_PER_LEASE;
    this.#env = env;
    this.#token = newKey(env);
    this.#durationMs = leaseMs;
  }

  get isHeld(): boolean {
    return this.#state === 'held';
  }

  get isReplaced(): boolean {
    return this.#state === 'replaced';
  }

  /** Whether the store takes neither writes nor backups, because another one has taken over. */
  get isOvertaken(): boolean {
    return this.isReplaced || this.#hasRival;
  }

  /** It reads the manifest, in which a promotion ends this state. */
  get #hasRival(): boolean {
    if (this.#hasSeenRival || this.#guarded === null) return this.#hasSeenRival;
    return readOvertaken(this.#guarded.manifest, this.#guarded.key) !== null;
  }

  /** Whether the store has held the lease in an earlier run, and may yet get it back. */
  get isWanted(): boolean {
    return this.#guarded !== null && readClaim(this.#guarded.manifest, this.#guarded.key) !== null;
  }

  /** Returns the error that the writes of an overtaken store get. */
  refusal(): DoNotRetryIOException {
    const hope = this.isWanted
      ? '; if the other store ends before its first backup, writes resume once its lease has expired'
      : '';
    return new DoNotRetryIOException(
      `this store takes no more writes, because ${describeReplaced(this.note.dest)}${hope}`,
    );
  }

  /** Makes the writes of an earlier holder's folder wait for `resume`. It does not ask the target. */
  async guard(engine: StoreParts, key: string): Promise<void> {
    const here = await locateStore(engine);
    const claim = await findClaim(engine, key, here);
    const wasOvertaken = readOvertaken(engine.manifest, key) === here.storeDir;
    if (!wasOvertaken && (claim === null || !hasHeld(claim))) return;
    this.#guarded = { manifest: engine.manifest, key };
    if (claim !== null) this.#endStartWait = this.fence.doubt();
  }

  /**
   * Runs a backup, which calls `resume`. That takes several requests, so after a start a single one
   * first looks for another holder. Throws what the backup throws.
   */
  async lookBefore(
    engine: StoreParts,
    key: string | null,
    backup: () => Promise<void>,
  ): Promise<void> {
    if (this.#endStartWait === null) return backup();
    try {
      // The backup decides whether to accept a folder that an operator has begun afresh.
      const env = expectKeys(engine.env, this.note.dest, { keys: () => [] });
      const [state, claim] = [await this.note.read(env), readClaim(engine.manifest, key)];
      if (state !== null && claim?.tokens.includes(state.holder) === false) {
        this.#hasSeenRival = state.durationMs > 0 || state.head !== claim.head;
      }
      await backup();
    } finally {
      this.#stopWaiting();
    }
  }

  /** Waits for the lease, or until it is not needed. Throws BackupException if its holder stays. */
  async acquire(
    storeDir: string,
    logger: Logger,
    isNeedless: () => Promise<boolean>,
  ): Promise<void> {
    invariant(this.#state === 'free', 'a start acquires its lease once');
    const env = this.#env;
    const { dest } = this.note;
    const storage = storageOf(env, dest);
    await storage.prepare(storeDir);
    const claimed = (): Promise<string> => claimKey(env, dest, newKey(env));
    const key =
      (await readKey(env, dest)) ?? (await storage.exclusive(new Work(env, {}), 'add', claimed));
    const startMs = env.clock.monotonicMs();
    let waitMs = WAIT_LEASES * this.#durationMs;
    const mayTake = (state: LeaseState, etag: string | null): Promise<boolean> => {
      waitMs = Math.max(waitMs, 2 * state.durationMs);
      return this.#hasEnded(env, state, etag);
    };
    for (let polls = 0; !(await this.#take(env, key, mayTake)); polls++) {
      if (polls === 0)
        logger.warn({ to: dest }, 'waiting for the store that holds the lease to stop');
      if (env.clock.monotonicMs() - startMs > waitMs) {
        throw new BackupException(
          `another store still holds the lease of ${dest} after ${waitMs} ms: stop it before this one starts, or give this one another target`,
        );
      }
      await env.timers.sleep(Math.min(POLL_MS_MAX, this.#durationMs / 10));
      if (await isNeedless()) return;
    }
  }

  /**
   * Makes sure that a data folder with a claim holds the lease, or gives that claim up if the head
   * has moved on without it. Throws ReplacedException, and BackupException until it can tell.
   */
  async resume(engine: StoreParts, key: string): Promise<void> {
    const { manifest, layout } = engine;
    const { dest } = this.note;
    if (this.isReplaced) throw new ReplacedException(dest);
    if (this.isHeld && key === this.key) {
      // A store that began empty has no claim yet.
      if (readClaim(manifest, key) === null) await this.saveClaim(engine, layout.dir);
      return;
    }
    const isDecided = readClaim(manifest, key) === null || (await this.#retake(engine, key));
    this.#hasSeenRival = false;
    if (key !== this.#guarded?.key) this.#guarded = null;
    this.#stopWaiting();
    if (this.isOvertaken) throw new ReplacedException(dest);
    if (!isDecided) throw new BackupException(`another store may still hold the lease of ${dest}`);
  }

  /** Takes the lease or gives up the claim. Returns false if it cannot tell yet which is right. */
  async #retake(engine: StoreParts, key: string): Promise<boolean> {
    const { env, manifest, archive } = engine;
    const { dest } = this.note;
    const before = readClaim(manifest, key);
    const here = await locateStore(engine);
    const claim = await findClaim(engine, key, here);
    let isUndecided = false;
    let holder = null as string | null;
    const mayTake = async (state: LeaseState, etag: string | null): Promise<boolean> => {
      holder = state.holder;
      if (claim === null || !(await hasHead(engine, dest, state, claim))) return false;
      if (claim.tokens.includes(state.holder) && isClaimedAt(claim, here)) return true;
      // A copy that has seen its original alive must not take over when that stops for a deploy.
      // A holder's own folder waits on, because a newcomer may fail before its first backup.
      const mayWait = isClaimedAt(claim, here) && this.#guarded !== null;
      isUndecided = mayWait || this.#seen === null || this.#seen.etag === etag;
      return (isUndecided || isClaimedAt(claim, here)) && this.#hasEnded(env, state, etag);
    };
    if ((await canLease(env, dest)) && (await this.#take(env, key, mayTake, engine, false))) {
      return true;
    }
    // The claim changes when a race for the lease is lost, and during a promotion in this store.
    if (!isDeepStrictEqual(before, readClaim(manifest, key))) return this.#retake(engine, key);
    if (claim !== null && holder !== null && hasHeld(claim)) {
      // A volume that was copied after a kill waits for its own last run, and is not overtaken.
      if (!isUndecided || !claim.tokens.includes(holder)) await saveOvertaken(engine, key, true);
    }
    // A backup that is under way may be such a promotion, which needs the claim.
    if (isUndecided || archive.underWay.size > 0) return false;
    await saveClaim(manifest, key, null);
    return true;
  }

  /** Takes a lease that has no head yet, for a store whose backups are the only ones. */
  async adopt(engine: StoreParts, key: string): Promise<void> {
    const mayTake = async (state: LeaseState, etag: string | null): Promise<boolean> =>
      (await hasHead(engine, this.note.dest, state, null)) &&
      this.#hasEnded(engine.env, state, etag);
    await this.#take(engine.env, key, mayTake, engine);
  }

  /** Records this run in the store, whose data folder is or will be `dir`. */
  async saveClaim(engine: StoreParts, dir: string, headTso?: bigint): Promise<void> {
    invariant(this.isHeld, 'only a holder gives a store its token');
    await this.#saveClaim(engine, this.key, dir, [], headTso);
  }

  /** Takes notice of a successor. */
  markReplaced(): void {
    this.#enter('replaced');
  }

  /** Ends the lease after `lingerMs`. It never throws: a lease that is not released expires. */
  async release(lingerMs = 0): Promise<void> {
    const mayHold = this.isHeld || this.#state === 'taking';
    if (!this.isReplaced) this.#enter('released');
    this.#stopWaiting();
    const durationMs = Math.min(lingerMs, this.#durationMs);
    const release = async (env: Env): Promise<void> => {
      const end = (state: LeaseState | null): LeaseState | null =>
        state?.holder === this.#token ? { ...state, durationMs, isLocked: false } : null;
      await Promise.allSettled([mayHold && this.note.update(env, end)]);
      await this.#unlock(env);
    };
    if (mayHold || this.#lock !== null) {
      await within(this.#env.timers, RELEASE_WAIT_MS, this.#attempt(release), undefined);
    }
    for (const abandon of this.#abandons) abandon('the lease was released');
  }

  /** Returns whether it took the lease. With `engine`, it first saves the claim. */
  async #take(
    env: Env,
    key: string,
    mayTake: (state: LeaseState, etag: string | null) => Promise<boolean>,
    engine: StoreParts | null = null,
    mayCreate = true,
  ): Promise<boolean> {
    let former: string | undefined;
    const isTaken = await this.note.update(env, async (state, etag) => {
      const isOwn = state?.holder === this.#token;
      if (state === null ? !mayCreate : !isOwn && !(await mayTake(state, etag))) return null;
      if (!isOwn) former = state?.holder;
      this.#enter('taking');
      this.#noteRenewal();
      this.head = state?.head ?? null;
      if (engine !== null) {
        const known = readClaim(engine.manifest, key)?.tokens.filter((one) => one === former);
        await this.#saveClaim(engine, key, engine.layout.dir, known ?? []);
        const isKnown = readClaim(engine.manifest, key)?.tokens.includes(this.#token) === true;
        invariant(isKnown, 'a store has its token before the target does');
      }
      const own = this.#lockOf(env, this.#token);
      if (own !== null && this.#lock === null) {
        await env.fs.ensureFolder(own);
        this.#lock = await env.fs.lockFolder(own, { address: null });
      }
      const keeps = (id: string): boolean => engine !== null && isRecorded(engine, id);
      return handOver(state, this.#terms(), keeps);
    });
    if (!isTaken) return false;
    if (engine !== null) await saveOvertaken(engine, key, false);
    this.#enter('held');
    this.#guarded = null;
    this.key = key;
    this.#renewLater();
    const left = former === undefined ? null : this.#lockOf(env, former);
    if (left !== null) await Promise.allSettled([env.fs.remove(left)]);
    return true;
  }

  async #saveClaim(
    engine: StoreParts,
    key: string,
    dir: string,
    others: readonly string[],
    headTso?: bigint,
  ): Promise<void> {
    await saveClaim(engine.manifest, key, {
      ...(await locateStore(engine)),
      storeDir: await resolvePlace(engine.env.fs, dir),
      tokens: [this.#token, ...others],
      head: this.head,
      headTso: `${headTso ?? readClaim(engine.manifest, key)?.headTso ?? 0}`,
    });
  }

  async #hasEnded(env: Env, state: LeaseState, etag: string | null): Promise<boolean> {
    const nowMs = env.clock.monotonicMs();
    if (this.#seen?.etag !== etag) this.#seen = { etag, sinceMs: nowMs };
    if (nowMs - this.#seen.sinceMs >= state.durationMs) return true;
    const lock = state.isLocked ? this.#lockOf(env, state.holder) : null;
    return lock !== null && (await env.fs.lockHolder(lock).catch(() => undefined)) === null;
  }

  #terms(): Terms {
    return { holder: this.#token, durationMs: this.#durationMs, isLocked: this.#lock !== null };
  }

  #lockOf(env: Env, token: string): string | null {
    const { folder } = storageOf(env, this.note.dest);
    return folder && `${folder}/${LEASE_NAME}-${token}`;
  }

  async #unlock(env: Env): Promise<void> {
    const lock = this.#lock;
    this.#lock = null;
    await lock?.release().then(() => env.fs.remove(this.#lockOf(env, this.#token)!));
  }

  #enter(state: State): void {
    invariant(
      NEXT_STATES[this.#state].includes(state),
      `a lease never goes from ${this.#state} to ${state}`,
    );
    this.#state = state;
    this.#timer?.cancel();
  }

  #stopWaiting(): void {
    this.#endStartWait?.();
    this.#endStartWait = null;
  }

  #noteRenewal(): void {
    const { clock } = this.#env;
    this.#renewed = { monotonicMs: clock.monotonicMs(), wallMs: clock.nowMs() };
  }

  #renewLater(): void {
    invariant(this.isHeld, 'only a held lease is renewed');
    this.#timer = this.#env.timers.after(this.renewMs, () => {
      if (!this.isHeld) return;
      // A renewal that hangs must not hold up the next.
      this.#renewLater();
      if (this.#renewAfterPause()) return;
      this.#noteRenewal();
      // Any write renews the lease, and in a close a second one would delay the last backup.
      if (this.user?.io.precedence.isStrict === true && this.note.writeCount > 0) return;
      if (this.#abandons.size < 2) void this.#attempt((env) => this.#renew(env));
    });
  }

  /**
   * Returns whether the process has been paused, and then holds writes back during a renewal. The
   * pause may have caught the last renewal on its way, so the lease counts from the one before.
   */
  #renewAfterPause(): boolean {
    if (!this.isHeld) return false;
    const { clock } = this.#env;
    const { monotonicMs, wallMs } = this.#renewed;
    const sinceMs = Math.max(clock.monotonicMs() - monotonicMs, clock.nowMs() - wallMs);
    if (sinceMs < this.#durationMs - this.renewMs) return false;
    this.#noteRenewal();
    this.note.forget();
    void this.#attempt((env) => this.#renew(env)).then(this.fence.doubt());
    return true;
  }

  async #renew(env: Env): Promise<void> {
    const { dest } = this.note;
    const isOwn = await this.note.update(
      expectKeys(env, dest, { keys: () => [this.key] }),
      (state) => {
        if (!this.isHeld || (state !== null && state.holder !== this.#token)) return null;
        this.lacksHead = (state?.head ?? null) === null;
        return handOver(state, this.#terms(), () => true);
      },
    );
    if (isOwn || !this.isHeld) return;
    // During the restore of a start there is no schedule yet.
    if (this.user === null) this.#hasSeenRival = true;
    else this.user.onReplaced();
  }

  /** A holder that cannot reach the target goes on. Its backups report the failure. */
  async #attempt(work: (env: Env) => Promise<void>): Promise<void> {
    const { env, abandon } = this.user?.io.access() ?? { env: this.#env, abandon: () => undefined };
    this.#abandons.add(abandon);
    await Promise.allSettled([work(env)]);
    this.#abandons.delete(abandon);
  }
}
