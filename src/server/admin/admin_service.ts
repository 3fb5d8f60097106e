/** AdminService: the calls that clients, tools and replication sources make to a region server. */
import type { RegionService, TableState } from '../../core/engine/index.ts';
import { DoNotRetryIOException } from '../../base/model/index.ts';
import { splitPolicyOf } from '../../base/model/descriptors/split_policy.ts';
import { middleRow } from '../../core/engine/index.ts';
import type { Region } from '../../storage/region/index.ts';
import {
  decodeRegionSpecifier,
  decodeTableName,
  encodeRegionInfo,
  encodeServerName,
} from '../../protocol/hbase/index.ts';
import type { RegionInfo } from '../../protocol/hbase/index.ts';
import { nested, schemaService } from '../master/service.ts';
import type { AdminHandlers } from '../master/service.ts';
import { nothing } from '../meta/handlers.ts';
import type { Handlers } from '../meta/handlers.ts';
import { regionInfosOf } from '../meta/index.ts';
import type { Cluster } from '../meta/index.ts';
import { regionLoads } from '../meta/loads.ts';
import { RemoteException } from '../rpc/exceptions.ts';
import { replicaOf } from '../rpc/replicas.ts';
import type { RpcService, ServerDependencies } from '../rpc/service.ts';
import { slowLogHandlers } from './slow_log.ts';
import { CompactionStates } from './compaction_states.ts';
import { replicationSink } from './replication_sink.ts';

/** Returns the service. A call for a region that is not online throws NotServingRegionException. */
export function adminService(cluster: Cluster, deps: ServerDependencies): RpcService {
  const handlers = {
    ...regionHandlers(cluster),
    ...serverHandlers(cluster),
    ReplicateWALEntry: replicationSink(deps),
  };
  return schemaService('AdminService', handlers, {
    ...fixedHandlers(),
    ...slowLogHandlers(deps.requests),
  });
}

const COMPACTION_SHOWN_MS = 1_500;

/** The region that a request names. `place` is null for a system table and for a MOB region. */
interface Asked {
  readonly info: RegionInfo;
  readonly place: { readonly table: TableState; readonly region: Region } | null;
  /** The table whose MOB files the region stands for. */
  readonly mobTable?: TableState;
}

function askedRegion(cluster: Cluster, specifier: Uint8Array | undefined): Asked {
  const { engine, system } = cluster;
  const name = Buffer.from(decodeRegionSpecifier(nested(specifier))).toString('latin1');
  const own = system.regions.find((region) => [region.name, region.encodedName].includes(name));
  if (own !== undefined) return { info: system.regionInfo(own.table), place: null };
  const mob = mobTableOf(cluster, name);
  if (mob !== null) return mob;
  const { primary, replicaId } = replicaOf(name) ?? { primary: name, replicaId: 0 };
  const table = engine.splitter.tableOfRegion(primary);
  if (table === null || !table.enabled) {
    throw new RemoteException('NotServingRegionException', `${name} is not online`);
  }
  const region = engine.splitter.region(table, primary);
  const info = regionInfosOf(engine.manifest, table)[table.regions.indexOf(region)]!;
  return { info: { ...info, replicaId }, place: { table, region } };
}

/** HBase addresses a table's MOB files as a dummy region with the start key `.mob` and id 0. */
function mobTableOf({ engine }: Cluster, name: string): Asked | null {
  const tableName = /^(.*?),\.mob,0\./.exec(name)?.[1];
  const table = tableName === undefined ? undefined : engine.catalog.find(tableName);
  if (table === undefined) return null;
  const startKey = Buffer.from('.mob');
  const info = { table: table.name, regionIdMs: 0, startKey, endKey: new Uint8Array(0) };
  return { info, place: null, mobTable: table };
}

function regionHandlers(cluster: Cluster): AdminHandlers {
  const { engine } = cluster;
  const states = new CompactionStates();
  return {
    GetRegionInfo: async (request) => {
      const { info, place, mobTable } = askedRegion(cluster, request.region);
      const region = place?.region ?? null;
      const compacted = mobTable ?? region;
      const compaction = compacted === null ? 0 : states.of(compacted);
      return {
        info: encodeRegionInfo(info),
        compaction: request.withCompaction === true ? compaction : null,
        splittable:
          place !== null &&
          !splitPolicyOf(place.table.current.configured, place.table.settings).isDisabled,
        mergeable: region !== null,
        splitRow: request.withSplitRow === true && region !== null ? await middleRow(region) : null,
      };
    },
    GetStoreFile: (request) => {
      const { place } = askedRegion(cluster, request.region);
      return {
        values: place === null ? [] : storeFiles(place.table, place.region, request.families),
      };
    },
    FlushRegion: async ({ region: specifier, family }) => {
      const { place } = askedRegion(cluster, specifier);
      const lastFlushMs = engine.env.clock.nowMs();
      if (place === null) return { lastFlushMs, flushed: false };
      const { table, region } = place;
      if (family !== undefined) table.familyIndex(family);
      const flushed = region.memstoreCells > 0;
      await engine.track(() => engine.background.flushRegion(table, region));
      return { lastFlushMs, flushed, wroteMarker: false };
    },
    CompactRegion: ({ region, major: isMajor = false, family = '' }) => {
      const { place, mobTable } = askedRegion(cluster, region);
      const table = mobTable ?? place?.table;
      if (table === undefined) return {};
      if (family !== '') table.familyIndex(family);
      const { background } = engine;
      engine.checkOpen();
      const compaction =
        place === null
          ? background.compactTable(table, isMajor, 'client')
          : background.compactor.compact(table, place.region, isMajor, 'client');
      const work = shown(engine, compaction);
      states.begin(place?.region ?? table, isMajor, work, (error) =>
        engine.logger.warn({ err: error, table: table.name }, 'a requested compaction failed'),
      );
      return {};
    },
    CompactionSwitch: ({ value = true }) => ({ value: engine.background.turnCompactions(value) }),
    ClearRegionBlockCache: () => ({
      stats: { evictedBlocks: 0, evictedBytes: 0, maxBytes: engine.settings.blockCacheBytes },
    }),
  };
}

/**
 * Keeps a compaction's state visible for a minimum time, because clients poll until they have seen
 * it begin.
 */
async function shown({ env }: RegionService, compaction: Promise<void>): Promise<void> {
  // Not `sleep`, which would keep the process alive after the server has closed.
  const shownLong = new Promise<void>((resolve) => env.timers.after(COMPACTION_SHOWN_MS, resolve));
  await Promise.all([compaction, shownLong]);
}

/** Returns the paths, relative to the data folder, of the wanted families' files, or of all. */
function storeFiles(table: TableState, region: Region, wanted: readonly string[]): string[] {
  const stores =
    wanted.length === 0
      ? region.stores
      : wanted.map((name) => region.stores[table.familyIndex(name)]!);
  return stores.flatMap((store) => store.files.map(({ info }) => info.path));
}

function serverHandlers(cluster: Cluster): AdminHandlers {
  const { engine, system } = cluster;
  return {
    GetOnlineRegion: () => {
      const regions = engine.catalog
        .userTables()
        .filter((table) => table.enabled)
        .flatMap((table) => regionInfosOf(engine.manifest, table));
      return { names: [...system.regionInfos(), ...regions].map(encodeRegionInfo) };
    },
    GetServerInfo: (_request, { peer }) => ({
      info: { server: encodeServerName(cluster.serverName(peer)), webPort: cluster.place.httpPort },
    }),
    GetRegionLoad: ({ value }) => ({
      names: regionLoads(cluster, value === undefined ? null : decodeTableName(nested(value))),
    }),
  };
}

/** Returns the calls whose response does not depend on the store. */
function fixedHandlers(): Handlers {
  return {
    RollWALWriter: nothing,
    UpdateConfiguration: nothing,
    ClearCompactionQueues: nothing,
    UpdateFavoredNodes: nothing,
    WarmupRegion: nothing,
    GetSpaceQuotaSnapshots: nothing,
    GetLargeLogResponses: nothing,
    GetCachedFilesList: nothing,
    StopServer: () => {
      throw new DoNotRetryIOException('the server is stopped where it was started');
    },
  };
}
