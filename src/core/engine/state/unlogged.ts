/** Finds the cells of SKIP_WAL commits that no synced file has yet. */
import { joinHalves } from '../../../base/cell/index.ts';
import type { Region } from '../../../storage/region/index.ts';
import type { LogWriter } from '../../../storage/wal/index.ts';
import type { TableState } from './table_state.ts';

/** Returns whether the table's cells from write number `oldest` on may include some that are in no WAL. */
export const mayBeUnlogged = (log: LogWriter | null, table: TableState, oldest: bigint): boolean =>
  log !== null && log.unloggedTables.has(table.id) && oldest <= log.lastSkippedTso;

/** Returns whether the region's memstores may hold cells that are in no WAL. */
export const hasUnlogged = (log: LogWriter | null, table: TableState, region: Region): boolean =>
  region.stores
    .flatMap(({ memstores }) => memstores)
    .some(
      ({ cellCount, stats }) =>
        cellCount > 0 &&
        mayBeUnlogged(log, table, joinHalves(stats.minWriteHigh, stats.minWriteLow)),
    );
