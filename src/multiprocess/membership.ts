/**
 * The state of one caller of a shared folder: it holds the store, has a socket to the holder, or is
 * searching for either. The caller that gets the folder's lock is the holder; there is no election.
 *
 * A search keeps no process alive by itself, so that an idle caller can exit. A call that waits for
 * the search does keep it alive.
 */
import { type Task, requireVisible } from '../tools/tasks/index.ts';
import { BACKUP_WARNING } from '../tools/backup/index.ts';
import { ConnectionException, TimeoutException, dialHolder } from '../client/index.ts';
import type { HeldStore, LocalSocket, SharedFolder } from '../client/index.ts';
import { inheritBackups, openStore } from '../embedded/index.ts';
import type { StoreConnection, StoreOptions } from '../embedded/index.ts';
import { SILENT, warnOwner } from '../core/engine/index.ts';
import {
  FolderLockedException,
  HeldInRoleException,
  IoException,
  SHARED_ADDRESS,
  isMarked,
  readHolderRecord,
  setMark,
} from '../io/index.ts';
import type { Env, HolderRecord, Timer } from '../io/index.ts';
import type { FollowLinks } from '../storage/manifest/index.ts';
import { LocalServer } from '../server/index.ts';
import { askForBackups, backupsRefused } from './holder_backup.ts';
import type { LocalTransactions } from './local_transactions.ts';
import type { Secondaries } from './secondaries.ts';

const POLL_FIRST_MS = 5;
const POLL_LONGEST_MS = 200;
/** An idle caller waits this long before it takes over, since callers often close together. */
const IDLE_DELAY_MS = 100;
/** How long an open waits for a holder that it cannot use: that may be a short command. */
const UNSHARED_WAIT_MS = 5000;

interface Held {
  readonly store: StoreConnection;
  readonly server: LocalServer;
}

/** Why a round of the search found nothing. */
interface Obstacle {
  readonly locked: FolderLockedException;
  /** The record of the lock's holder, whose socket refused. */
  readonly isUnreachable: boolean;
}

export class Membership implements SharedFolder {
  readonly path: string;
  local: HeldStore | null = null;
  readonly secondaries: Secondaries | null;
  readonly transactions: LocalTransactions | null;
  readonly #followLinks: FollowLinks;
  readonly #options: StoreOptions;
  readonly #env: Env;
  readonly #closed: AbortController = new AbortController();
  /** Null until the first holder is found. A later one must have the same store. */
  #serverId: string | null = null;
  #held: Held | null = null;
  /** The last attempt to become the holder. */
  #opening: Promise<void> = Promise.resolve();
  /** Settles when this process has closed the store. The next search for a holder waits for it. */
  #released: Promise<void> = Promise.resolve();
  /** The latest socket to a holder. It is spare until `dial` hands it out. */
  #socket: LocalSocket | null = null;
  #spare: LocalSocket | null = null;
  #search: Promise<void> | null = null;
  #idleTimer: Timer | null = null;
  #wake: (() => void) | null = null;
  /** The process that the search is waiting for. */
  #holderPid = 0;
  /** The loss of writes at a hand-over. No call awaits a hand-over, so `close` throws it. */
  #loss: Error | null = null;

  constructor(
    path: string,
    followLinks: FollowLinks,
    options: StoreOptions,
    env: Env,
    secondaries: Secondaries | null,
    transactions: LocalTransactions | null,
  ) {
    this.path = path;
    this.#followLinks = followLinks;
    this.secondaries = secondaries;
    this.transactions = transactions;
    this.#options = options;
    this.#env = env;
  }

  /** Finds or becomes the first holder, and returns the store's id. Throws as `openShared` does. */
  async join(timeoutMs: number): Promise<string> {
    const { clock, timers } = this.#env;
    let unusableSinceMs = Infinity;
    const giveUp = ({ locked, isUnreachable }: Obstacle): void => {
      const isStarting = locked.holderAddress === SHARED_ADDRESS && !isUnreachable;
      const isLeaving = locked instanceof HeldInRoleException && locked.role === 'job';
      unusableSinceMs =
        isStarting || isLeaving ? Infinity : Math.min(unusableSinceMs, clock.monotonicMs());
      if (clock.monotonicMs() - unusableSinceMs < Math.min(UNSHARED_WAIT_MS, timeoutMs / 2)) return;
      throw isUnreachable ? unreachable(this.path, locked) : locked;
    };
    // This caller's own open cannot be stopped, and may include a long restore.
    const expire = async (): Promise<void> => {
      await Promise.allSettled([this.#opening]);
      if (this.#held === null) this.#stop();
    };
    const timer = timers.after(timeoutMs, () => void expire(), true);
    try {
      await this.#find(giveUp);
    } finally {
      timer.cancel();
    }
    if (!this.#closed.signal.aborted) return this.#serverId!;
    await this.close();
    throw new TimeoutException(
      `opening ${this.path} timed out after ${timeoutMs} ms: its holder, process ${this.#holderPid}, does not respond`,
    );
  }

  async dial(signal: AbortSignal): Promise<LocalSocket> {
    const keepAlive = this.#env.timers.after(Infinity, () => undefined, true);
    signal.addEventListener('abort', () => keepAlive.cancel());
    try {
      await this.#find();
    } finally {
      keepAlive.cancel();
    }
    signal.throwIfAborted();
    const socket = this.#spare;
    if (socket === null) throw new ConnectionException(`the holder of ${this.path} has changed`);
    this.#spare = null;
    signal.addEventListener('abort', () => socket.destroy());
    return socket.removeAllListeners('data').pause().ref();
  }

  requireVisible<T>(task: object, run: () => Promise<T>): Promise<T> {
    return this.#held === null ? requireVisible(this.#env, task as Task, run) : run();
  }

  beginClose(): void {
    this.#held?.store.engine.log?.stopWaitingForSpace();
  }

  async close(): Promise<void> {
    this.#stop();
    await this.#search?.catch(() => undefined);
    this.#socket?.destroy();
    await this.secondaries?.close();
    await this.#release();
    if (this.#loss !== null) throw this.#loss;
  }

  #stop(): void {
    this.#closed.abort();
    this.#idleTimer?.cancel();
    this.#wake?.();
  }

  /** Settles when this caller holds the store, has a spare socket, or is closed. */
  #find(onObstacle?: (obstacle: Obstacle) => void): Promise<void> {
    this.#idleTimer?.cancel();
    this.#search ??= this.#run(onObstacle).finally(() => (this.#search = null));
    return this.#search;
  }

  async #run(onObstacle?: (obstacle: Obstacle) => void): Promise<void> {
    await this.#released.catch(() => undefined);
    // The pause also spaces the attempts on a holder that drops each new socket.
    let pauseMs = this.#serverId === null ? 0 : POLL_FIRST_MS;
    while (this.#held === null && this.#spare === null) {
      if (pauseMs > 0) await this.#pause(pauseMs);
      if (this.#closed.signal.aborted) return;
      pauseMs = Math.min(Math.max(pauseMs * 1.5, POLL_FIRST_MS), POLL_LONGEST_MS);
      const record = await readHolderRecord(this.path);
      if ((record !== null && (await this.#follow(record))) || this.#closed.signal.aborted) return;
      if (await isMarked(this.path, 'server')) continue;
      try {
        await (this.#opening = this.#hold());
      } catch (error) {
        if (!(error instanceof FolderLockedException)) throw error;
        this.#holderPid = error.holderPid;
        if (error instanceof HeldInRoleException && error.isCommand)
          await setMark(this.path, 'program');
        onObstacle?.({ locked: error, isUnreachable: record?.pid === error.holderPid });
      }
    }
  }

  async #pause(ms: number): Promise<void> {
    if (this.#closed.signal.aborted) return;
    const woken = new Promise<void>((resolve) => (this.#wake = resolve));
    const timer = this.#env.timers.after(ms, this.#wake!);
    await woken;
    timer.cancel();
  }

  /** Returns false if the record's holder is gone. */
  async #follow(record: HolderRecord): Promise<boolean> {
    this.#holderPid = record.pid;
    if (record.serverId === (this.#serverId ?? record.serverId)) await this.#askForBackups(record);
    const socket = await this.#whileHolder(record, (stop) =>
      dialHolder(record, 'rpc', stop, false),
    );
    if (socket === null) return false;
    try {
      this.#checkStore(record.serverId);
    } catch (error) {
      socket.destroy();
      throw error;
    }
    this.#spare = this.#socket = socket;
    this.#forgetHolder();
    // All that a holder sends unasked is its farewell.
    socket.on('data', () => socket.destroy()).resume();
    socket.once('close', () => {
      if (this.#socket !== socket) return;
      this.#spare = this.#socket = null;
      this.#forgetHolder();
      this.#findSoon();
    });
    return true;
  }

  #forgetHolder(): void {
    this.secondaries?.reset();
    if (this.transactions !== null) this.transactions.holdersLost++;
  }

  /** Throws IllegalArgumentException if the first holder refuses. A later refusal is a warning. */
  async #askForBackups(record: HolderRecord): Promise<void> {
    const { backup, logger = SILENT } = this.#options;
    if (backup === undefined) return;
    const refusal = await this.#whileHolder(record, (stop) => askForBackups(record, backup, stop));
    if (refusal === null) return;
    if (this.#serverId === null) throw backupsRefused(this.path, backup.to, refusal);
    warnOwner(logger, BACKUP_WARNING, `${this.path} is not backed up to ${backup.to}: ${refusal}`);
  }

  /**
   * Waits for a stalled holder, but not for one that has gone meanwhile. On Deno, a holder's child
   * processes keep its socket listening.
   */
  async #whileHolder<T>(
    record: HolderRecord,
    call: (stop: AbortSignal) => Promise<T | null>,
  ): Promise<T | null> {
    const stop = new AbortController();
    const calling = call(stop.signal);
    for (;;) {
      const result = await Promise.race([calling, this.#pause(POLL_LONGEST_MS)]);
      this.#wake?.();
      if (result !== undefined) return result;
      const current = await readHolderRecord(this.path).catch(() => record);
      if (this.#closed.signal.aborted || current?.secret !== record.secret) break;
    }
    stop.abort();
    return calling;
  }

  /** Throws as `open` does. */
  async #hold(): Promise<void> {
    // A folder that was removed must not come back empty.
    const again = this.#serverId === null ? {} : { mustExist: true };
    const options = { ...this.#options, ...again, address: SHARED_ADDRESS };
    const store = await openStore(this.path, options, 'holder', undefined, {
      followLinks: this.#followLinks,
    });
    try {
      this.#checkStore(store.transactions.serverId);
      await inheritBackups(store, again.mustExist === true);
      const server = await LocalServer.start(store, { onHandOver: () => this.#handOver() });
      this.#held = { store, server };
      this.local = server.direct;
    } catch (error) {
      await store.close();
      throw error;
    }
  }

  #checkStore(serverId: string): void {
    if ((this.#serverId ??= serverId) === serverId) return;
    throw new IoException(
      `${this.path} now holds another store than this connection opened: close it and open the folder again`,
      this.path,
    );
  }

  #handOver(): void {
    const store = this.#held?.store;
    if (store?.backupSchedule) store.backupSchedule.hasSuccessor = true;
    this.#release().catch((error: unknown) => {
      const loss = store?.engine.closeLoss ?? null;
      if (loss === null) return this.#warn(error, 'failed to close the store');
      this.#loss ??= loss;
      warnOwner(this.#options.logger ?? SILENT, 'CellarWarning', `${this.path}: ${loss.message}`);
    });
    this.#findSoon();
  }

  /** Later calls wait for the next holder, so none overtakes those that the store still runs. */
  #release(): Promise<void> {
    const held = this.#held;
    if (held === null) return this.#released.catch(() => undefined);
    this.#held = null;
    this.local = null;
    return (this.#released = held.server.close().finally(() => held.store.close()));
  }

  /** Without a holder, a command could open the folder for itself and keep all callers waiting. */
  #findSoon(): void {
    if (this.#closed.signal.aborted || this.#search !== null) return;
    this.#idleTimer?.cancel();
    this.#idleTimer = this.#env.timers.after(IDLE_DELAY_MS, () => {
      // The next operation searches again, and gets the error.
      this.#find().catch((error: unknown) => this.#warn(error, 'failed to take the folder over'));
    });
  }

  #warn(error: unknown, message: string): void {
    this.#options.logger?.warn({ err: error, folder: this.path }, message);
  }
}

function unreachable(folder: string, { holderPid }: FolderLockedException): FolderLockedException {
  return new FolderLockedException(
    `${folder} is shared by process ${holderPid}, whose socket cannot be reached from here: it may be in another container. Between containers, use cellar serve and connect()`,
    folder,
    { pid: holderPid, address: SHARED_ADDRESS },
  );
}
