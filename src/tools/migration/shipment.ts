/** Decides which of a cluster's edits a follower applies, and reports those that it cannot. */
import type { MigrationHost } from '../../core/engine/index.ts';
import { StoreException } from '../../io/index.ts';
import { DoNotRetryIOException, NoSuchColumnFamilyException } from '../../base/model/index.ts';
import { isBeforeCopy } from './copy_point.ts';
import type { ShippedEdit } from './copy_point.ts';
import { readFollowedCopy, readStalls, saveStall } from './following.ts';
import type { FollowedCopy, Stall } from './following.ts';
import type { LocalStore } from './local_store.ts';

/** Any client can ship edits for tables of any name, so the records are bounded. */
const STALLS_MAX = 100;
const PULL_AGAIN = 'run cellar pull --unfollow, and pull again with --replace';

/** A table whose replication is stalled. */
export interface StallReport {
  readonly table: string;
  /** The age of the edit that cannot be applied. */
  readonly lagMs: number;
  /** The table, the lag, the cause and the remedy, in a sentence. */
  readonly message: string;
}

/** One call of ReplicateWALEntry. */
export class Shipment {
  readonly #engine: MigrationHost;
  readonly #copies = new Map<string, FollowedCopy | null>();
  readonly #stalls: Map<string, Stall>;

  constructor({ engine }: LocalStore) {
    this.#engine = engine;
    this.#stalls = new Map(readStalls(engine).map((stall) => [stall.table, stall]));
  }

  /**
   * Runs `write`, unless the table's copy is newer than the edit. A failure is logged, recorded as a
   * stall and thrown; the source then ships the edit again.
   */
  async apply(edit: ShippedEdit, write: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const { table } = edit;
    const engine = this.#engine;
    const copy = this.#copies.getOrInsertComputed(table, () => readFollowedCopy(engine, table));
    try {
      if (copy === null || !isBeforeCopy(edit, copy)) {
        if (this.#isCopyGone(table)) {
          throw new DoNotRetryIOException(`table ${table} no longer holds the pulled copy`);
        }
        await write();
      }
    } catch (error) {
      if (!signal.aborted) await this.#report({ ...edit, ...this.#explain(table, error) }, error);
      throw error;
    }
    const stall = this.#stalls.get(table);
    // Other servers may ship edits of the table while one is stalled.
    if (stall?.region !== edit.region || edit.sequence < stall.sequence) return;
    this.#stalls.delete(table);
    await saveStall(engine, table, null);
    engine.logger.warn({ table }, 'replication is no longer stalled');
  }

  #isCopyGone(table: string): boolean {
    const copy = this.#copies.get(table) ?? null;
    return copy !== null && this.#engine.catalog.find(table)?.id !== copy.tableId;
  }

  /** `/health` shows the result to anyone, so it quotes no message that may hold a row. */
  #explain(name: string, error: unknown): Pick<Stall, 'cause' | 'remedy'> {
    const table = this.#engine.catalog.find(name);
    if (this.#isCopyGone(name)) {
      return { cause: 'the local copy was dropped, truncated or restored', remedy: PULL_AGAIN };
    }
    if (table === undefined) return { cause: 'the local table is missing', remedy: 'create it' };
    if (!table.enabled) return { cause: 'the local table is disabled', remedy: 'enable it' };
    if (table.settings.readOnly) {
      return { cause: 'the local table is READONLY', remedy: 'make it writable' };
    }
    if (error instanceof NoSuchColumnFamilyException) {
      return { cause: error.message, remedy: 'add the family to the local table' };
    }
    const cause = error instanceof StoreException ? error.code : 'an internal error';
    return { cause, remedy: "correct the error in the server's log" };
  }

  async #report(stall: Stall, err: unknown): Promise<void> {
    const engine = this.#engine;
    const { table, lagMs, message } = reportOf(engine, stall);
    engine.logger.warn({ table, lagMs, err }, message);
    const known = this.#stalls.get(table);
    if (known === undefined ? this.#stalls.size >= STALLS_MAX : known.cause === stall.cause) return;
    await saveStall(engine, table, stall).catch((failure: unknown) => {
      engine.logger.error({ table, err: failure }, 'failed to record a stall of replication');
    });
  }
}

/** Returns the tables whose edits this store is refusing. */
export function listStalls({ engine }: LocalStore): StallReport[] {
  return readStalls(engine).map((stall) => reportOf(engine, stall));
}

function reportOf({ env }: MigrationHost, { table, writeMs, cause, remedy }: Stall): StallReport {
  const lagMs = Math.max(0, env.clock.nowMs() - writeMs);
  const lag = `${Math.round(lagMs / 1000)} s behind`;
  const message = `replication is stalled at table ${table}, ${lag}: ${cause}. To go on, ${remedy}; the cluster keeps its logs until then`;
  return { table, lagMs, message };
}
