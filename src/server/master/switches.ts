/**
 * MasterService's switches and chores. The switches for splits, merges and the normalizer control
 * the engine. The others only keep their value, since a single server has none of those chores.
 */
import { parseTableName } from '../../base/model/index.ts';
import type { Decoded } from '../../protocol/hbase/admin/schema.ts';
import { decodeTableName } from '../../protocol/hbase/index.ts';
import { namePattern } from '../meta/regex.ts';
import type { SwitchName } from '../meta/index.ts';
import type { Master } from './master.ts';
import { nested } from './service.ts';
import type { AdminHandlers } from './service.ts';

/** Numbers on the wire: MasterSwitchType. */
const SWITCH_TYPES = ['split', 'merge'] as const;

export function switchHandlers(master: Master): AdminHandlers {
  const { switches } = master.cluster;
  const { splitter } = master.engine;
  const turn = (name: SwitchName) => (request: Decoded<'Flag'>) => ({
    value: switches.turn(name, request.value ?? true),
  });
  const isOn = (name: SwitchName) => () => ({ value: switches.isOn(name) });
  return {
    SetBalancerRunning: turn('balancer'),
    IsBalancerEnabled: isOn('balancer'),
    Balance: () => ({ ran: switches.isOn('balancer'), movesCalculated: 0, movesExecuted: 0 }),
    EnableCatalogJanitor: turn('catalogJanitor'),
    IsCatalogJanitorEnabled: isOn('catalogJanitor'),
    RunCatalogScan: () => ({ value: 0 }),
    SetCleanerChoreRunning: turn('cleanerChore'),
    IsCleanerChoreEnabled: isOn('cleanerChore'),
    RunCleanerChore: () => ({ value: true }),
    SwitchSnapshotCleanup: turn('snapshotCleanup'),
    IsSnapshotCleanupEnabled: isOn('snapshotCleanup'),
    SwitchRpcThrottle: turn('rpcThrottle'),
    IsRpcThrottleEnabled: isOn('rpcThrottle'),
    SwitchExceedThrottleQuota: turn('exceedThrottle'),
    ReplicationPeerModificationSwitch: turn('replicationPeerModification'),
    IsReplicationPeerModificationEnabled: isOn('replicationPeerModification'),
    SetSplitOrMergeEnabled: async ({ on = true, kinds }) => {
      const values: boolean[] = [];
      for (const kind of kinds) values.push(await splitter.turn(switchOf(kind), on));
      return { values };
    },
    IsSplitOrMergeEnabled: ({ value = 0 }) => ({ value: splitter.isOn(switchOf(value)) }),
    SetNormalizerRunning: async ({ value = true }) => ({
      value: await splitter.turn('normalizer', value),
    }),
    IsNormalizerEnabled: () => ({ value: splitter.isOn('normalizer') }),
    Normalize: async (request) => ({ value: await normalize(master, request) }),
    IsMasterInMaintenanceMode: () => ({ value: false }),
  };
}

const switchOf = (type: number): 'split' | 'merge' => SWITCH_TYPES[type] ?? 'split';

/**
 * Normalizes the tables that have NORMALIZATION_ENABLED and match the request's names, pattern and
 * namespace. Returns false if the normalizer is off.
 */
async function normalize({ engine }: Master, request: Decoded<'Normalize'>): Promise<boolean> {
  const { splitter, catalog } = engine;
  if (!splitter.isOn('normalizer')) return false;
  const names = new Set(request.names.map(nested).map(decodeTableName));
  const { regex = null, namespace = '' } = request;
  const matches = regex === null ? (): boolean => true : namePattern(regex);
  const tables = catalog.userTables().filter(({ name, schema }) => {
    if (schema.attributes['NORMALIZATION_ENABLED']?.toLowerCase() !== 'true') return false;
    if (names.size > 0 && !names.has(name)) return false;
    if (namespace !== '' && parseTableName(name).namespace !== namespace) return false;
    return matches(name);
  });
  await engine.track(() => splitter.normalize(tables));
  return true;
}
