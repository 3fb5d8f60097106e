/** The handle through which typed tables, indexes and watches make calls of their own. */
import { ownHandle } from '../base/calls/beside_tx.ts';

/** Returns the connection's table as an `ownHandle`. Throws what `db.table` throws. */
export const ownTable = <T extends object>(db: { table(name: string): T }, name: string): T =>
  ownHandle(db.table(name));
