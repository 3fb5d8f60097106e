/**
 * How commands share a data folder, which only one process can hold.
 *
 * A long command that reads or copies, such as a backup, is a *job* (command_roles.ts). If a
 * program or a command that writes needs the folder, the job stops, releases the folder and
 * restarts. It also restarts if the process through which it works releases the folder. A job waits
 * for another job. A command that prints as it reads cannot restart, so it fails if it gives way.
 */
import { once } from 'node:events';
import { ConnectionException } from '../../client/index.ts';
import { openAfterCommands } from '../../embedded/index.ts';
import {
  FolderLockedException,
  RealFs,
  clearMark,
  isAncestor,
  isMarkOfCommand,
  isMarked,
  readHolderRecord,
  readTerm,
  setMark,
  toError,
  within,
} from '../../io/index.ts';
import type { Env, HeldInRoleException, HolderKind } from '../../io/index.ts';
import type { CliIo } from '../runtime/context.ts';

/** How long a holder may take to respond, unless --timeout is given. */
export const PROBE_TIMEOUT_MS = 10_000;
/** The same for a job, which can afford to wait for a recovery or a slow disk. */
const JOB_PATIENCE_MS = 120_000;
/** How long a job waits for a command to which it has given way. A load shows no progress. */
const WRITER_PATIENCE_MS = 3_600_000;
/** How long a holder that has failed a call may take to show that it is closing. */
const LEAVE_MS = 6_000;
/** How long a read may keep a program waiting. Most end within this time, and then do not fail. */
const READ_GRACE_MS = 2_000;
const WATCH_MS = 100;
export const POLL_MS = 50;
/**
 * A program that starts and stops restarts a job twice: when the job gives it the folder, and when
 * it closes under the job.
 */
export const ATTEMPTS_MAX = 10;
/** The errors of a holder that has closed or died. Over HTTP only their names arrive. */
const LOST_HOLDER = /^(?:Connection|NoAnswer|OutcomeUnknown|StoreClosed|InterruptedIO)Exception$/;

/** Work has failed because the folder changed hands. A job then begins again. */
class FolderLost extends ConnectionException {}

/** The job has given way to a command that writes. */
class FolderYielded extends FolderLost {}

/** Why a job begins again: it has given way to a command, or the folder has changed hands otherwise. */
export type Restart = 'yielded' | 'lost';

/** Returns the result of `open`, which takes a folder for a command that writes, after any job. */
export const takeAsWriter = <T>(open: () => Promise<T>): Promise<T> =>
  openAfterCommands(open, { isCommand: true });

/** A command's use of a folder, while one process holds it. */
export class FolderUse {
  readonly #ended = new AbortController();
  /** Aborted when a writer needs the folder, or when its holder has gone. */
  readonly ended: AbortSignal = this.#ended.signal;
  /**
   * Set for a read that will end by itself. It gives way only after READ_GRACE_MS, and not to a
   * command, which it may be feeding: `scan | load` would load a part and succeed.
   */
  isFiniteRead = false;
  #isClosed = false;
  #wake: (() => void) | null = null;
  #watching: Promise<void> = Promise.resolve();
  #hasAdvanced = false;
  /** Set while another process holds the folder. */
  #followed: { readonly env: Env; readonly folder: string } | null = null;

  /**
   * Watches a folder that this command holds, and aborts `ended` when a writer needs it. While
   * another process waits, it leaves a marker file to show that the job makes progress.
   */
  hold(env: Env, folder: string): void {
    let unaskedAtMs = env.clock.monotonicMs();
    const look = async (): Promise<FolderLost | null> => {
      const isAsked = await isMarked(folder, 'program');
      const isForCommand = isAsked && (await isMarkOfCommand(folder, 'program'));
      const nowMs = env.clock.monotonicMs();
      if (!isAsked || isForCommand) unaskedAtMs = nowMs;
      const isNeeded = this.isFiniteRead ? nowMs - unaskedAtMs >= READ_GRACE_MS : isAsked;
      if (isNeeded || (this.#hasAdvanced && (await isMarked(folder, 'command'))))
        await setMark(folder, 'progress');
      this.#hasAdvanced = false;
      if (!isNeeded) return null;
      return isForCommand
        ? new FolderYielded(`a command that writes needed ${folder}`)
        : new FolderLost(`a program needed ${folder}`);
    };
    // Marks are real files, which a simulation cannot wait for.
    if (!(env.fs instanceof RealFs)) return;
    this.#watching = this.#watch(env, look).then(
      async () => void (await clearMark(folder, 'progress')),
    );
  }

  /**
   * Returns the result of `read` on a folder that this command holds. Throws ConnectionException
   * when it gives way, even while `read` waits for its output to be taken.
   */
  holdToRead<T>(env: Env, folder: string, read: () => Promise<T>): Promise<T> {
    this.isFiniteRead = true;
    this.hold(env, folder);
    const needed = once(this.ended, 'abort').then(() => {
      const { message } = toError(this.ended.reason);
      throw new ConnectionException(`the output was cut short, because ${message}: read again`);
    });
    return Promise.race([read(), needed]);
  }

  /** Watches a folder that another process holds. */
  async follow(env: Env, folder: string): Promise<void> {
    if (!(env.fs instanceof RealFs)) return;
    this.#followed = { env, folder };
    // The holder has just been seen. If it is gone already, the first look finds no term either.
    const term = await readTerm(folder).catch(() => null);
    this.#watching = this.#watch(env, async () => {
      const now = await readTerm(folder).catch(() => term);
      return now !== null && now === term
        ? null
        : new FolderLost(`the holder of ${folder} has gone`);
    });
  }

  /** `look` returns the reason to end the use, or null. */
  async #watch({ timers }: Env, look: () => Promise<FolderLost | null>): Promise<void> {
    while (!this.#isClosed) {
      await within(timers, WATCH_MS, new Promise<void>((wake) => (this.#wake = wake)), undefined);
      const reason = this.#isClosed ? null : await look();
      if (reason !== null) this.#ended.abort(reason);
    }
  }

  /**
   * Returns the result of `work`, which must poll `isStopped`. Each poll counts as progress, and
   * returns true after Ctrl-C or once `ended` is aborted. Only Ctrl-C throws
   * InterruptedIOException.
   */
  async run<T>(
    isInterrupted: () => boolean,
    work: (isStopped: () => boolean) => Promise<T>,
  ): Promise<T> {
    try {
      return await work(() => {
        this.#hasAdvanced = true;
        return this.ended.aborted || isInterrupted();
      });
    } catch (error) {
      if (isInterrupted()) throw error;
      if (!this.ended.aborted) await this.#expectHolderToLeave(toError(error));
      throw this.ended.aborted ? this.ended.reason : new FolderLost(toError(error).message);
    }
  }

  /** Returns if the holder's close or death explains `error`. Otherwise throws. */
  async #expectHolderToLeave(error: Error): Promise<void> {
    if (this.#followed === null || !LOST_HOLDER.test(error.name)) throw error;
    const { env, folder } = this.#followed;
    const isListed = async (kind: HolderKind): Promise<boolean> =>
      (await readHolderRecord(folder, kind).catch(() => 'unreadable')) !== null;
    // A holder that closes removes its record early, and may release the lock much later.
    for (let ms = 0; ms < LEAVE_MS; ms += POLL_MS) {
      if (this.ended.aborted || !((await isListed('holder')) || (await isListed('program'))))
        return;
      await env.timers.sleep(POLL_MS);
    }
    error.message += `. That process still holds the folder, but has stopped serving it: resume it if it is paused, or else restart it`;
    throw error;
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#wake?.();
    return this.#watching;
  }
}

/** Bounds a command's wait for the holders of a folder. */
export class Patience {
  readonly #io: CliIo;
  readonly #isJob: boolean;
  readonly #timeoutMs: number | undefined;
  /** A job that waits for another job also learns why that one begins again. */
  #restart: Restart | null;
  #holderPid = 0;
  #sinceMs: number;

  constructor(io: CliIo, isJob: boolean, timeoutMs: number | undefined, restart: Restart | null) {
    this.#restart = restart;
    this.#io = io;
    this.#isJob = isJob;
    this.#timeoutMs = timeoutMs;
    this.#sinceMs = io.env.clock.monotonicMs();
  }

  /** Returns the milliseconds that are left for the holder to respond. Each holder gets its own. */
  leftMs(
    { holderAddress, holderPid }: FolderLockedException,
    patienceMs: number = JOB_PATIENCE_MS,
  ): number {
    const nowMs = this.#io.env.clock.monotonicMs();
    if (holderPid !== this.#holderPid) {
      if (this.#isJob) this.#sinceMs = nowMs;
      this.#holderPid = holderPid;
    }
    // A program that runs a job with `execSync` is blocked until the job gives up.
    const isPatient = this.#isJob && holderAddress === null && !isAncestor(holderPid);
    return this.#sinceMs + (this.#timeoutMs ?? (isPatient ? patienceMs : PROBE_TIMEOUT_MS)) - nowMs;
  }

  /**
   * Returns whether to go on waiting for a holder whose lock names no role. That is a command that
   * writes, or a program that answers no commands, so a job waits for it only after a change of hands.
   */
  waitsForWriter(locked: FolderLockedException): boolean {
    if (this.#restart === null) return false;
    this.#announceWait(locked);
    return this.#leftForWriterMs(locked) > 0;
  }

  #leftForWriterMs(locked: FolderLockedException): number {
    return this.leftMs(locked, this.#restart === 'yielded' ? WRITER_PATIENCE_MS : JOB_PATIENCE_MS);
  }

  #announceWait({ path, holderPid }: FolderLockedException): void {
    if (holderPid !== 0 && holderPid !== this.#holderPid)
      this.#io.progressStream?.write(`waiting for process ${holderPid}, which uses ${path}\n`);
  }

  /** Returns when it is worth trying the lock of another command again. Otherwise throws `locked`. */
  async waitForCommand(locked: HeldInRoleException): Promise<void> {
    const { path, holderPid, role } = locked;
    // The pid is 0 while a holder is taking or releasing the lock.
    if (!this.#isJob && holderPid !== 0) throw locked;
    this.#announceWait(locked);
    if (this.#isJob && this.#io.env.fs instanceof RealFs) {
      await setMark(path, 'command');
      if (await isMarked(path, 'progress')) {
        this.#sinceMs = this.#io.env.clock.monotonicMs();
        this.#restart ??= 'lost';
      }
      if (await isMarkOfCommand(path, 'program')) this.#restart = 'yielded';
    }
    // A job may have given way to a reader's form that writes, such as `index --rebuild`.
    const leftMs = role === 'reader' ? this.#leftForWriterMs(locked) : this.leftMs(locked);
    if (leftMs > 0) return letWriterStart(this.#io.env, path);
    if (role === 'job') locked.message += ', which has stopped making progress';
    throw locked;
  }
}

/** Returns whether the folder's holder goes within a few seconds. */
export async function isReleasedSoon({ fs, timers }: Env, folder: string): Promise<boolean> {
  if (!(fs instanceof RealFs)) return false;
  const term = await readTerm(folder);
  for (let ms = 0; ms < 3000; ms += POLL_MS) {
    if (term === null || term !== (await readTerm(folder))) return true;
    await timers.sleep(POLL_MS);
  }
  return false;
}

/** Waits a moment if a writer is about to take the lock. */
async function letWriterStart({ timers }: Env, folder: string): Promise<void> {
  for (let ms = 0; ms < 2000 && (await isMarked(folder, 'program')); ms += POLL_MS)
    await timers.sleep(POLL_MS);
}

/**
 * Returns the result of the first attempt that does not throw FolderLost. An attempt must undo its
 * work when it fails. Throws its other errors, and FolderLockedException after the last attempt.
 */
export async function withRestarts<T>(
  env: Env,
  folder: string,
  attempt: (restart: Restart | null) => Promise<T>,
): Promise<T> {
  let restart: Restart | null = null;
  for (let count = 0; ;) {
    try {
      return await attempt(restart);
    } catch (error) {
      if (!(error instanceof FolderLost)) throw error;
      restart = error instanceof FolderYielded ? 'yielded' : 'lost';
      // A deploy may run any number of commands.
      if (restart === 'lost' && ++count === ATTEMPTS_MAX) {
        throw new FolderLockedException(
          `gave up after ${count} attempts, because ${folder} changed hands during each: a program starts or ends more often than this job can finish. Run the job while the program stays running or stays stopped, shorten it by writing to a local folder that you then copy, or let the program use openShared beside 'cellar serve'`,
          folder,
          { pid: 0, address: null },
        );
      }
    }
    await env.timers.sleep(POLL_MS);
    await letWriterStart(env, folder);
  }
}
