/**
 * MasterService's methods on regions. With one server, moves and assignments have nothing to do.
 * Nor has a reopening, because a change of a descriptor takes effect at once.
 */
import { encodedRegionName } from '../../storage/manifest/index.ts';
import { ConstraintException, UnknownRegionException } from '../../base/model/index.ts';
import type { Region } from '../../storage/region/index.ts';
import {
  decodeRegionInfo,
  decodeRegionSpecifier,
  decodeTableName,
} from '../../protocol/hbase/index.ts';
import type { RegionInfo } from '../../protocol/hbase/index.ts';
import type { TableState } from '../../core/engine/index.ts';
import { META_ENCODED_NAME, META_REGION_NAME } from '../meta/index.ts';
import { RemoteException } from '../rpc/exceptions.ts';
import { isSystemTable } from './master.ts';
import type { Master } from './master.ts';
import { nested } from './service.ts';
import type { AdminHandler, AdminHandlers } from './service.ts';

const MERGE_MIN = 2;

export function regionHandlers(master: Master): AdminHandlers {
  const { splitter, regionChanges, catalog } = master.engine;
  /** Only checks that the region exists. */
  const stay: AdminHandler<'MoveRegion'> = (request) => {
    const name = decodeRegionSpecifier(nested(request.value));
    if (!isMeta(name)) regionOf(master, name);
    return {};
  };
  return {
    SplitRegion: (request, call) =>
      master.procedure({ request, call, kind: 'SplitTableRegionProcedure' }, async () => {
        const { table, region } = regionNamed(master, decodeRegionInfo(nested(request.region)));
        const { row } = request;
        await splitter.split(
          table,
          region,
          row === undefined || row.length === 0 ? null : Uint8Array.from(row),
        );
      }),
    MergeTableRegions: (request, call) => {
      const kind = 'MergeTableRegionsProcedure';
      return master.procedure({ request, call, kind }, () => merge(master, request.regions));
    },
    TruncateRegion: (request, call) => {
      const kind = 'TruncateRegionProcedure';
      return master.procedure({ request, call, kind, failsLater: true }, async () => {
        const info = decodeRegionInfo(nested(request.name));
        if (isSystemTable(info.table)) {
          throw new RemoteException('HBaseIOException', "Can't truncate region in catalog tables");
        }
        const { table, region } = regionNamed(master, info);
        await regionChanges.truncate(catalog.enabled(table.name), region);
      });
    },
    ReopenTableRegions: (request, call) =>
      master.procedure({ request, call, kind: 'ReopenTableRegionsProcedure' }, async () => {
        const name = decodeTableName(nested(request.name));
        if (isSystemTable(name) || !master.table(name).enabled) return;
        for (const { table, region } of request.regions.map((one) => regionOf(master, one))) {
          if (table.name === name) continue;
          throw new UnknownRegionException(`${region.encodedName} is not a region of ${name}`);
        }
      }),
    MoveRegion: stay,
    AssignRegion: stay,
    UnassignRegion: stay,
    OfflineRegion: stay,
    getLastMajorCompactionTimestampForRegion: (request) => {
      const name = decodeRegionSpecifier(nested(request.value));
      const stamp = isMeta(name) ? 0 : master.majorCompactionMs(regionOf(master, name).region);
      return { value: stamp };
    },
  };
}

/** Merges two or more adjacent regions, a pair at a time. Throws MergeRegionException. */
async function merge(master: Master, regions: readonly Uint8Array[]): Promise<void> {
  const { splitter } = master.engine;
  const places = regions.map((message) => regionOf(master, decodeRegionSpecifier(nested(message))));
  const [first, ...others] = places.sort((a, b) =>
    Buffer.compare(a.region.startKey, b.region.startKey),
  );
  if (first === undefined || places.length < MERGE_MIN) {
    throw unmergeable('Specify at least two regions to merge');
  }
  const { table } = first;
  if (others.some((other) => other.table !== table)) {
    throw unmergeable('Cannot merge regions from different tables');
  }
  if (!table.enabled) throw unmergeable(`Regions of ${table.name} are not open: it is disabled`);
  const apart = others.find(({ region }, i) => !isNeighbour(places[i]!.region, region));
  if (apart !== undefined) {
    throw unmergeable(
      `Unable to merge non-adjacent regions: the one before ${apart.region.encodedName} is not named`,
    );
  }
  let mergedKey = first.region.startKey;
  for (const { region } of others) {
    await splitter.merge(table, table.regionOf(mergedKey), region);
    mergedKey = table.regionOf(mergedKey).startKey;
  }
}

const unmergeable = (why: string): RemoteException =>
  new RemoteException('MergeRegionException', why);

const isNeighbour = (left: Region, right: Region): boolean =>
  left !== right && Buffer.compare(left.endKey, right.startKey) === 0;

interface PlaceOfRegion {
  readonly table: TableState;
  readonly region: Region;
}

/** Returns a user's region by its full or encoded name. Throws UnknownRegionException. */
export function regionOf({ engine }: Master, name: Uint8Array): PlaceOfRegion {
  const text = Buffer.from(name).toString('latin1');
  const table = engine.splitter.tableOfRegion(text);
  if (table === null) throw new UnknownRegionException(text);
  return { table, region: engine.splitter.region(table, text) };
}

function regionNamed(master: Master, info: RegionInfo): PlaceOfRegion {
  if (isSystemTable(info.table)) {
    throw new ConstraintException(`Regions of ${info.table} cannot be changed`);
  }
  return regionOf(master, Buffer.from(encodedRegionName(info), 'latin1'));
}

/** Returns whether the name, full or encoded, is that of hbase:meta's region. */
export function isMeta(name: Uint8Array): boolean {
  const text = Buffer.from(name).toString('latin1');
  return text === META_REGION_NAME || text === META_ENCODED_NAME;
}
