/** Stops and restarts local writes, through the tables' READONLY attribute. */
import type { Work } from '../common/index.ts';
import type { TransactionStatus } from '../../base/model/index.ts';
import { AWAITED_LEAD_MS_MAX } from '../../storage/tso/index.ts';
import { MigrationException } from './errors.ts';
import type { LocalStore } from './local_store.ts';
import { nameOf } from './push_state.ts';
import type { PushedTable } from './push_state.ts';

const POLL_MS = 50;
/** The most that `Transactions#list` returns. */
const LIST_MAX = 10_000;
const LABELS_SHOWN = 10;

/** Returns those of the tables that still take writes. */
export function writableTables(
  { engine }: LocalStore,
  tables: readonly PushedTable[],
): PushedTable[] {
  return tables.filter((table) => engine.catalog.find(nameOf(table))?.settings.readOnly === false);
}

/** Makes the tables READONLY. `save` records them first, so that a crash cannot hide one. */
export async function freeze(
  store: LocalStore,
  tables: readonly PushedTable[],
  save: () => Promise<void>,
): Promise<void> {
  const writable = writableTables(store, tables);
  // Each alter flushes its table while writers wait. This leaves it little to flush.
  for (const table of writable) await store.admin.flush(nameOf(table));
  for (const table of writable) table.isFrozen = true;
  await save();
  for (const name of writable.map(nameOf)) await store.admin.alterTable({ name, READONLY: true });
}

/** Undoes `freeze` for these tables. The caller saves the state. */
export async function thaw(
  { admin, engine }: LocalStore,
  tables: readonly PushedTable[],
): Promise<void> {
  for (const table of tables.filter(({ isFrozen }) => isFrozen)) {
    const name = nameOf(table);
    if (engine.catalog.find(name)?.settings.readOnly === true) {
      await admin.alterTable({ name, READONLY: null });
    }
    table.isFrozen = false;
  }
}

/**
 * Waits for the decision of the transactions that are under way: READONLY refuses their further
 * loads, but not the commit of what they hold. Throws MigrationException after `waitMs`.
 */
export async function awaitTransactions(
  store: LocalStore,
  waitMs: number,
  work: Work,
): Promise<void> {
  const deadlineMs = work.elapsedMs + waitMs;
  let waiting = await undecided(store);
  const ids = new Set(waiting.map(({ txnId }) => txnId));
  while (waiting.length > 0) {
    if (work.elapsedMs >= deadlineMs) {
      const labels = waiting.slice(0, LABELS_SHOWN).map(({ label }) => label);
      throw new MigrationException(
        `cannot cut over: ${waiting.length} transaction(s) are undecided (${labels.join(', ')}). Commit or roll them back with cellar txn, then push again`,
      );
    }
    work.begin(`waiting for ${waiting.length} transaction(s)`);
    work.check();
    await work.env.timers.sleep(POLL_MS);
    waiting = (await undecided(store)).filter(({ txnId }) => ids.has(txnId));
  }
}

/** Waits until the clock has passed the rows' times, so that the cluster's first writes win. */
export function awaitRowTimes({ engine: { oracle, queue } }: LocalStore): Promise<void> {
  const limitMs = oracle.nowMs() + AWAITED_LEAD_MS_MAX;
  return oracle.pace.sleepUntil(Math.min(queue.rowTimes.latestMs + 1, limitMs));
}

async function undecided({ transactions }: LocalStore): Promise<TransactionStatus[]> {
  if (transactions === undefined) return [];
  const limit = LIST_MAX;
  // In this order, a transaction that is prepared between the two calls is not missed.
  const open = await transactions.list({ state: 'OPEN', limit });
  return [...open, ...(await transactions.list({ state: 'PREPARED', limit }))];
}
