/**
 * The lease file of a backup target. During a deploy, two stores may back up to the same target.
 * The lease names the one that may add backups, and the last backup that a holder has added. That
 * backup is the lease's *head*, which a new store restores.
 *
 *     DEST/.lease    sealed JSON: format "cellar-lease", version 1, `LeaseState`, random digits
 *
 * The file changes only by conditional writes. A backup is announced in `pending` before it is
 * published, and is restorable once it has left that list. A new holder moves the list to `fenced`,
 * so a backup that a paused holder publishes afterwards is never listed.
 */
import { CorruptionException, IoException, Mutex } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { decodeSealed, encodeSealed } from '../../common/sealed_json.ts';
import { storageOf } from '../storage/index.ts';

export const LEASE_NAME = '.lease';
const SEAL = { format: 'cellar-lease', version: 1 };
const FENCED_MAX = 100;
const ATTEMPTS_MAX = 10;

export interface LeaseState {
  /** The random token of the run that holds the lease, or held it last. */
  readonly holder: string;
  /** The lease ends once the note has not changed for so long. 0: it was released. */
  readonly durationMs: number;
  /** The holder keeps the folder `.lease-<holder>` locked, so its death shows at once. */
  readonly isLocked: boolean;
  /** The closing id of the backup that a start restores; null before the first. */
  readonly head: string | null;
  readonly pending: readonly string[];
  readonly fenced: readonly string[];
}

export type Terms = Pick<LeaseState, 'holder' | 'durationMs' | 'isLocked'>;

/** Returns the state with a new holder, and with the pending backups fenced that it does not keep. */
export function handOver(
  state: LeaseState | null,
  { holder, durationMs, isLocked }: Terms,
  keeps: (id: string) => boolean = () => false,
): LeaseState {
  const { head = null, pending = [], fenced = [] } = state ?? {};
  const allFenced = [...fenced, ...pending.filter((id) => !keeps(id))].slice(-FENCED_MAX);
  return { holder, durationMs, isLocked, head, pending: pending.filter(keeps), fenced: allFenced };
}

/** Returns null for an absent or damaged note. Throws ExportFormatException for a newer one. */
export function decodeLease(bytes: Uint8Array | null, dest: string): LeaseState | null {
  if (bytes === null) return null;
  try {
    const state = decodeSealed(bytes, `${dest}/${LEASE_NAME}`, SEAL) as object as LeaseState;
    // The token is part of a path.
    const isWhole = /^[\da-f]+$/.test(state.holder) && state.durationMs >= 0;
    return isWhole && [state.pending, state.fenced].every(Array.isArray) ? state : null;
  } catch (error) {
    if (error instanceof CorruptionException) return null;
    throw error;
  }
}

interface Version {
  readonly state: LeaseState | null;
  readonly etag: string | null;
}

/** The lease of one target. It remembers the last state, so that a change takes one request. */
export class LeaseNote {
  readonly dest: string;
  /** Is held while a backup is confirmed, first here and then in its store. */
  readonly confirmations: Mutex = new Mutex();
  /** The number of writes that are under way. */
  writeCount = 0;
  #known: Version | null = null;
  /** The fenced backups of the last state, which a note that has vanished must not set free. */
  #fenced: readonly string[] = [];

  constructor(dest: string) {
    this.dest = dest;
  }

  /** Returns the current state, or null if there is none. Throws IoException. */
  async read(env: Env): Promise<LeaseState | null> {
    return (await this.#fetch(env)).state;
  }

  /** Makes the next `update` begin with a read, which finds a successor with one request. */
  forget(): void {
    this.#known = null;
  }

  /**
   * Applies `change` to the current state, and returns false if that returned null. `change` may run
   * several times, also on its own result. Throws IoException, after which it may have been applied.
   */
  async update(
    env: Env,
    change: (
      state: LeaseState | null,
      etag: string | null,
    ) => Promise<LeaseState | null> | LeaseState | null,
  ): Promise<boolean> {
    const storage = storageOf(env, this.dest);
    for (let attempts = 0; attempts < ATTEMPTS_MAX; attempts++) {
      let known = attempts === 0 ? this.#known : null;
      const isCurrent = known === null;
      this.#known = null;
      known ??= await this.#fetch(env);
      const changed = await change(known.state, known.etag);
      if (changed === null && isCurrent) return false;
      if (changed === null) continue;
      const state = known.state === null ? { ...changed, fenced: this.#fenced } : changed;
      this.#fenced = state.fenced;
      // An ETag may be a hash of the content, and must differ after every write.
      const note = { ...SEAL, ...state, digits: Buffer.from(env.random.bytes(8)).toString('hex') };
      this.writeCount++;
      const etag = await storage
        .swap(LEASE_NAME, encodeSealed(note), known.etag)
        .finally(() => this.writeCount--);
      if (etag === null) continue;
      this.#known = { state, etag };
      return true;
    }
    throw new IoException(
      `failed to update the lease of ${this.dest}: every write was refused`,
      this.dest,
    );
  }

  async #fetch(env: Env): Promise<Version> {
    const { bytes = null, etag = null } =
      (await storageOf(env, this.dest).readCurrent(LEASE_NAME)) ?? {};
    return { state: decodeLease(bytes, this.dest), etag };
  }
}
