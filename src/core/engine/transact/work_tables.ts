/** Gives a transaction's work its `tx`, in the holder of a store and on a secondary alike. */
import { TransactionTable } from '../../../base/calls/index.ts';
import type {
  OperationList,
  PrefixScope,
  TransactRequest,
  TransactionBackend,
} from '../../../base/calls/index.ts';
import { tenantLengthOf } from '../../../base/model/descriptors/split_policy.ts';
import type { TransactTable } from '../../../base/model/index.ts';
import type { RegionBounds } from '../../../base/mutation/index.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';

/** One run of the work. */
export interface WorkHost {
  readonly operations: OperationList;
  /** Called once for each table that the work uses. `bounds` is null for all rows. */
  open(table: TableState, bounds: RegionBounds | null): TransactionBackend;
}

/** Returns what `work` returns. Throws as `Catalog#writable` does for the table of a region. */
export function callWork<T>(
  { catalog, splitter }: RegionServer,
  { region, mistakes }: TransactRequest,
  host: WorkHost,
  work: (tx: never, region: RegionBounds | null) => T,
): T {
  if (region === null) {
    const opened: TableState[] = [];
    const handles: TransactTable[] = [];
    const table = (name: string): TransactTable => {
      const state = catalog.writable(name);
      const index = opened.indexOf(state);
      if (index >= 0) return handles[index]!;
      handles.push(new TransactionTable(host.operations, host.open(state, null), null, mistakes));
      return handles[opened.push(state) - 1]!;
    };
    return work({ table } as never, null);
  }
  const table = catalog.writable(region.table);
  const { target, covers } = region;
  // The run keeps these bounds if the region splits meanwhile: a commit may span regions.
  const { encodedName, startKey, endKey } =
    'region' in target ? splitter.region(table, target.region) : table.regionOf(target);
  const bounds = { encodedName, startKey, endKey };
  const prefix: PrefixScope = {
    table: table.name,
    target,
    covers,
    bounds,
    keyed: table,
    testPolicy: (test) => test(table.current.splitGroups),
    tenantLength: () => tenantLengthOf(table.current.splitGroups, target as Uint8Array),
  };
  const tx = new TransactionTable(host.operations, host.open(table, bounds), prefix, mistakes);
  return work(tx as never, bounds);
}
