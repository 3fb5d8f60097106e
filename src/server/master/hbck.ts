/**
 * HbckService, with which HBase's Hbck and HBCK2 repair a cluster. There is one server, whose
 * regions are open as long as their table is enabled, so most methods find nothing to repair.
 */
import { DoNotRetryIOException, UnknownRegionException } from '../../base/model/index.ts';
import type { Decoded, Encodable } from '../../protocol/hbase/admin/schema.ts';
import {
  TABLE_DISABLED,
  TABLE_ENABLED,
  decodeRegionSpecifier,
  decodeTableName,
  encodeTableState,
} from '../../protocol/hbase/index.ts';
import { nothing } from '../meta/handlers.ts';
import type { RpcCall, RpcService } from '../rpc/service.ts';
import { refuseSystemTable } from './master.ts';
import type { Master } from './master.ts';
import { isMeta, regionOf } from './regions.ts';
import { nested, schemaService } from './service.ts';

/** HBase: Procedure.NO_PROC_ID, which means that no procedure was started. */
const NO_PROCEDURE = -1;
/** RegionState.State */
const OPEN = 3;
const CLOSED = 6;
const TRANSIT = 'TransitRegionStateProcedure';

export function hbckService(master: Master): RpcService {
  return schemaService(
    'HbckService',
    {
      SetTableStateInMeta: (request) => setTableState(master, request),
      SetRegionStateInMeta: (request) => {
        checkRegionStates(master, request);
        // The response lists the earlier states, which the check has shown to be those requested.
        return request;
      },
      // Without `override`, HBase refuses to assign a region that is open.
      Assigns: ({ regions, override = false }, call) =>
        transits(master, regions, call, (isOpen) => !isOpen || override),
      Unassigns: ({ regions }, call) => transits(master, regions, call, () => true),
      // Only running procedures can be bypassed, and none runs for long.
      BypassProcedure: ({ values }) => ({ values: values.map(() => false) }),
      ScheduleServerCrashProcedure: ({ names }) => ({ values: names.map(() => NO_PROCEDURE) }),
      RunHbckChore: () => ({ value: true }),
    },
    { ScheduleSCPsForUnknownServers: nothing, FixMeta: nothing },
  );
}

/** Enables or disables the table, and returns its earlier state. */
async function setTableState(
  master: Master,
  request: Decoded<'SetTableState'>,
): Promise<Encodable<'Nested'>> {
  const name = decodeTableName(nested(request.name));
  const state = request.state?.value ?? TABLE_ENABLED;
  refuseSystemTable(name, 'change the state of');
  if (state !== TABLE_ENABLED && state !== TABLE_DISABLED) {
    throw new DoNotRetryIOException(`Table ${name} is either enabled or disabled here`);
  }
  const table = master.table(name);
  const { schema } = master.engine;
  const was = table.enabled;
  const enabled = state === TABLE_ENABLED;
  if (was !== enabled) await master.engine.track(() => schema.setEnabled(table.name, enabled));
  return { value: encodeTableState(was) };
}

/** Returns OPEN or CLOSED according to the region's table, or null for an unknown region. */
function stateOf(master: Master, name: Uint8Array): number | null {
  if (isMeta(name)) return OPEN;
  try {
    return regionOf(master, name).table.enabled ? OPEN : CLOSED;
  } catch (error) {
    if (error instanceof UnknownRegionException) return null;
    throw error;
  }
}

function checkRegionStates(master: Master, { states }: Decoded<'RegionsInStates'>): void {
  for (const asked of states) {
    const name = decodeRegionSpecifier(nested(asked.region));
    const state = stateOf(master, name);
    if (state === null) throw new UnknownRegionException(Buffer.from(name).toString('latin1'));
    if (state !== (asked.state ?? OPEN)) {
      throw new DoNotRetryIOException(
        `Region ${Buffer.from(name).toString('latin1')} is as its table is: set the state of the table`,
      );
    }
  }
}

/**
 * Returns for each region the id of a procedure that does nothing, or NO_PROCEDURE if the region is
 * unknown or `isWanted` refuses it.
 */
async function transits(
  master: Master,
  regions: readonly Uint8Array[],
  call: RpcCall,
  isWanted: (isOpen: boolean) => boolean,
): Promise<Encodable<'Longs'>> {
  const ids: number[] = [];
  for (const specifier of regions.map(nested)) {
    const state = stateOf(master, decodeRegionSpecifier(specifier));
    const isBegun = state !== null && isWanted(state === OPEN);
    const asked = { kind: TRANSIT, owner: call.peer.user, nonce: null };
    ids.push(isBegun ? await master.procedures.run(asked, () => Promise.resolve()) : NO_PROCEDURE);
  }
  return { values: ids };
}
