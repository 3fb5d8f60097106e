/**
 * Runs in the holder, for a transaction on a secondary that has failed to read a file. The
 * transaction will be discarded and repeated (`local_run.ts`), but its callback must not see the
 * failure. So the holder computes the results of its remaining operations, and commits nothing.
 */
import { highOf, lowOf } from '../../../base/cell/index.ts';
import type { GroupSnapshot, StandInRead } from '../../../base/calls/index.ts';
import type { RegionServer } from '../region_server.ts';
import { TransactMemory } from './memory.ts';
import { TransactView } from './view.ts';

/**
 * Returns the operation's result at the run's snapshot or, if the history no longer reaches back to
 * that, at present. Commits nothing. Throws as the operation does.
 */
export async function readInStead(
  engine: RegionServer,
  { tso, nowMs }: Omit<GroupSnapshot, 'offerId'>,
  { table: name, writes, operation }: StandInRead,
): Promise<unknown> {
  const { catalog, past, pins, readPoint } = engine;
  const table = catalog.writable(name);
  const isKept = tso >= past.floors.earliest(table.id) && tso <= readPoint.appliedTso;
  const at = isKept ? tso : readPoint.appliedTso;
  const moment = { high: highOf(at), low: lowOf(at), nowMs };
  const memory = new TransactMemory(engine);
  const hold = pins.hold(at, 'a transaction');
  try {
    const view = new TransactView({ engine, memory, tso: at, moment }, table, null);
    await view.replay(writes);
    if ('get' in operation) return await view.get(operation.get, operation.spec);
    if ('scan' in operation) return await view.scan(operation.scan);
    view.checkWrite(operation.change);
    return await view.change(operation.change);
  } finally {
    hold.release();
    memory.release();
  }
}
