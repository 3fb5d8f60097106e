/** Reads of an OPEN snapshot transaction: its own loads over the store as of its start. */
import { OperationList, TransactionTable } from '../../base/calls/index.ts';
import { timestampAt, highOf, lowOf } from '../../base/cell/index.ts';
import { TransactMemory, TransactView } from '../engine/index.ts';
import type { RegionServer } from '../engine/index.ts';
import { replaceLatest } from '../../storage/hfile/index.ts';
import { TransactionException } from '../../base/model/index.ts';
import type { TransactTable } from '../../base/model/index.ts';
import { Memstore } from '../../storage/region/index.ts';
import { physicalMsOf } from '../../storage/tso/index.ts';
import { foldBatches } from './staging/fold.ts';
import type { Txn } from './txn.ts';

export type SnapshotRead<T> = (table: Pick<TransactTable, 'get' | 'scan'>) => Promise<T>;

interface Start {
  readonly high: number;
  readonly low: number;
  readonly nowMs: number;
}

/**
 * Runs `read`, again if the table has changed under it. The first read after a load folds all that was loaded. Throws
 * UNSUPPORTED_IN_TRANSACTION without snapshot isolation, TXN_CONFLICT if the table was altered since the start, SnapshotTooOld.
 */
export async function readSnapshot<T>(
  engine: RegionServer,
  txn: Txn,
  tableName: string,
  read: SnapshotRead<T>,
): Promise<T> {
  const { startTso, label, id, isolation } = txn.facts;
  // Nothing validates these reads, so they would not be serializable.
  if (isolation !== 'snapshot' || startTso === null || txn.hold === null) {
    throw new TransactionException(
      'UNSUPPORTED_IN_TRANSACTION',
      `transaction ${label} cannot read: begin it with isolation snapshot`,
      { status: txn.status() },
    );
  }
  // The id was taken at the begin; the start is the last commit before it, which may be old.
  const nowMs = physicalMsOf(id > startTso ? id : startTso);
  const start = { high: highOf(startTso), low: lowOf(startTso), nowMs };
  const loaded = (txn.readable ??= memstoresOf(txn, {
    ...start,
    nowMs: Math.max(engine.reads.clock.followedMs(), engine.queue.rowTimes.latestMs),
  }));
  for (;;) {
    const table = engine.catalog.enabled(tableName);
    if (table.describedTso > startTso || table.createdTso > startTso) {
      throw new TransactionException(
        'TXN_CONFLICT',
        `table ${table.name} was made or altered after the start of ${label}`,
        { status: txn.status() },
      );
    }
    engine.reads.renewHold(table, txn.hold);
    const own = table.families.map(
      ({ id: familyId }) => loaded.get(keyOf(table.id, familyId)) ?? null,
    );
    const memory = new TransactMemory(engine);
    const view = new TransactView(
      { engine, tso: startTso, moment: start, memory },
      table,
      null,
      own,
    );
    try {
      const answer = await read(new TransactionTable(new OperationList(), view));
      if (view.isCurrent) return answer;
    } catch (error) {
      if (view.isCurrent) throw error;
    } finally {
      memory.release();
    }
    await engine.env.timers.sleep(0);
  }
}

/** Returns memstores of the cells that a commit now would write, with provisional timestamps. */
function memstoresOf(txn: Txn, { high, low, nowMs }: Start): Map<string, Memstore> {
  // A marker may lie a millisecond before `ms`, and must still cover every cell of the snapshot.
  const ms = nowMs + 2;
  const memstores = new Map<string, Memstore>();
  for (const group of foldBatches(txn.batches, txn.facts.timestamps).groups) {
    const memstore = new Memstore();
    for (const [i, at] of group.at.entries()) {
      replaceLatest(group.buf, timestampAt(group.buf, at), Math.floor(ms / 2 ** 32), ms >>> 0);
      memstore.insert(group.buf, at, group.length[i]!, high, low);
    }
    memstores.set(keyOf(group.tableId, group.familyId), memstore);
  }
  return memstores;
}

const keyOf = (tableId: number, familyId: number): string => `${tableId} ${familyId}`;
