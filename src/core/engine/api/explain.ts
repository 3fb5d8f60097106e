/**
 * Explains a read: which regions, memstores and files it read or skipped, which blocks it used, and
 * why cells were hidden. The ordinary read runs, and its results are counted and discarded.
 */
import type { ExplainRequest, ReadRequest, ScanRequest } from '../../../base/calls/index.ts';
import { END, WAIT, joinHalves, isBeforeEnd } from '../../../base/cell/index.ts';
import type {
  BlockCounts,
  BlocksRead,
  CellCounts,
  ExplainTotals,
  FamilyExplanation,
  HiddenCells,
  ReadExplanation,
  ReadSpec,
  RegionExplanation,
  RegionRuledOut,
  Result,
  ScanSpec,
  SourceExplanation,
} from '../../../base/model/index.ts';
import { CellBatch, StoreTally } from '../../../storage/region/index.ts';
import type { ReadMoment } from '../../../storage/region/index.ts';
import type { ReadableRegion, ReadableTable } from '../state/past_tables.ts';
import { prepareFilter, prepareScan } from '../read/read_filter.ts';
import { COUNT_STEP } from '../read/count.ts';
import type { ScanTally } from '../read/reads.ts';
import type { RegionServer } from '../region_server.ts';
import { openPointReader, pointStoreOf } from '../read/point_readers.ts';
import { RegionWalk } from '../state/region_walk.ts';

/** The counters of one region's read. */
class RegionCounters implements ScanTally {
  readonly region: ReadableRegion;
  readonly #stores: Map<string, StoreTally> = new Map();
  readonly #returned: Map<string, number> = new Map();
  rowsReturned = 0;
  rowsLookedAt = 0;
  rowsDropped = 0;

  constructor(region: ReadableRegion) {
    this.region = region;
  }

  /** Returns the family's counters. Families that the read skips are left out of the report. */
  store(family: string): StoreTally {
    return this.#stores.getOrInsertComputed(family, () => new StoreTally(family));
  }

  take(result: Result): void {
    if (!result.partial) this.rowsReturned++;
    for (const { family } of result.cells) {
      this.#returned.set(family, (this.#returned.get(family) ?? 0) + 1);
    }
  }

  explanation(relative: (path: string) => string): RegionExplanation {
    const families: FamilyExplanation[] = [];
    for (const { family, cells, sources } of this.#stores.values()) {
      if (sources.length === 0) continue;
      families.push({
        family,
        onDemand: cells.onDemand,
        cells: cells.counts(this.#returned.get(family) ?? 0),
        hints: cells.hints,
        lazySeeksSaved: cells.lazySeeksSaved,
        sources: sources.map((source) => {
          const explained = source.explanation();
          return { ...explained, path: explained.path === null ? null : relative(explained.path) };
        }),
      });
    }
    const { rowsLookedAt, rowsDropped } = this;
    return { ...boundsOf(this.region), ruledOut: null, rowsLookedAt, rowsDropped, families };
  }
}

/** Explains a read. Throws as the read does. */
export async function explainRead(
  engine: RegionServer,
  tableName: string,
  request: ExplainRequest,
): Promise<ReadExplanation> {
  const explainer = new Explainer(engine);
  return 'row' in request
    ? explainer.get(tableName, request.row, request)
    : explainer.scan(tableName, request);
}

class Explainer {
  readonly #engine: RegionServer;
  readonly #startMs: number;
  #waitedMs = 0;
  readonly #read: RegionCounters[] = [];

  constructor(engine: RegionServer) {
    this.#engine = engine;
    this.#startMs = engine.env.clock.monotonicMs();
  }

  async get(tableName: string, row: Uint8Array, request: ReadRequest): Promise<ReadExplanation> {
    const { reads } = this.#engine;
    const spec = prepareFilter(request.spec);
    const moment = await reads.moment(spec, request.asOf);
    const table = reads.table(tableName, spec);
    for (const { family } of spec.families ?? []) table.familyIndex(family);
    using _hold = reads.hold(moment);
    const region = table.regionOf(row);
    const tally = new RegionCounters(region);
    this.#read.push(tally);
    await this.#readRow(table, tally, row, spec, moment);
    return this.#explanation('get', table, moment, () => 'key range');
  }

  async scan(tableName: string, request: ScanRequest): Promise<ReadExplanation> {
    const { reads } = this.#engine;
    const spec = prepareScan(request.spec);
    const moment = await reads.moment(spec, request.asOf);
    const table = reads.table(tableName, spec);
    using hold = reads.hold(moment);
    let rowsLeft = spec.limit;
    const walk = new RegionWalk(table, spec);
    while (rowsLeft > 0) {
      const step = walk.next();
      if (step === null) break;
      reads.renewHold(table, hold);
      const { region, from, to } = step;
      const tally = new RegionCounters(region);
      const part = { ...spec, from, to, limit: rowsLeft };
      if (await this.#readRegion(table, region, part, moment, tally)) this.#read.push(tally);
      rowsLeft -= tally.rowsReturned;
    }
    return this.#explanation('scan', table, moment, (region) =>
      overlaps(region, spec) ? 'limit' : 'key range',
    );
  }

  async #readRow(
    table: ReadableTable,
    tally: RegionCounters,
    row: Uint8Array,
    spec: ReadSpec,
    moment: ReadMoment,
  ): Promise<void> {
    const { high, low } = moment;
    const { region } = tally;
    const names = spec.families?.map(({ family }) => family) ?? null;
    const stores = region.stores
      .filter(({ settings }) => names === null || names.includes(settings.name))
      .map((store) => {
        const { cacheBlocks } = spec;
        const counters = tally.store(store.settings.name);
        return pointStoreOf(store, { high, low, points: true, cacheBlocks, tally: counters });
      });
    const reader = openPointReader(stores, table.settings.maxRowSizeBytes);
    region.readRequests++;
    try {
      reader.begin(row, spec, this.#engine.reads.filterOf(spec));
      while (reader.read(moment) === WAIT) {
        await this.#wait(() => reader.load());
      }
      tally.rowsLookedAt = 1;
      if (reader.result === null) tally.rowsDropped = 1;
      else tally.take(reader.result);
    } finally {
      reader.abandon();
      reader.close();
    }
  }

  /** False if the region has no rows of the scan. */
  async #readRegion(
    table: ReadableTable,
    region: ReadableRegion,
    spec: ScanSpec,
    moment: ReadMoment,
    tally: RegionCounters,
  ): Promise<boolean> {
    const { reads, env } = this.#engine;
    const scanner = reads.openRegion(table, region, spec, moment, tally);
    if (scanner === null) return false;
    const batch = new CellBatch();
    try {
      for (;;) {
        spec.signal?.throwIfAborted();
        const state = scanner.next(batch, COUNT_STEP);
        for (let i = 0; i < batch.size; i++) tally.take(batch.result(i));
        batch.clear();
        if (state === WAIT) await this.#wait(() => scanner.load());
        else if (state === END) break;
        else await env.timers.sleep(0);
      }
      tally.rowsLookedAt = scanner.rowsScanned;
      tally.rowsDropped = scanner.rowsFiltered;
      return true;
    } finally {
      scanner.close();
    }
  }

  async #wait(load: () => Promise<void>): Promise<void> {
    const { clock } = this.#engine.env;
    const beganMs = clock.monotonicMs();
    await load();
    this.#waitedMs += clock.monotonicMs() - beganMs;
  }

  #explanation(
    operation: 'get' | 'scan',
    table: ReadableTable,
    moment: ReadMoment,
    ruledOut: (region: ReadableRegion) => RegionRuledOut,
  ): ReadExplanation {
    const elapsedMs = this.#engine.env.clock.monotonicMs() - this.#startMs;
    const relative = (path: string): string => this.#engine.layout.relative(path);
    const read = new Map(this.#read.map((tally) => [tally.region.encodedName, tally]));
    const regions = table.regions.map((region): RegionExplanation => {
      const tally = read.get(region.encodedName);
      read.delete(region.encodedName);
      if (tally !== undefined) return tally.explanation(relative);
      const nothing = { rowsLookedAt: 0, rowsDropped: 0, families: [] };
      return { ...boundsOf(region), ruledOut: ruledOut(region), ...nothing };
    });
    // Regions that were split or merged meanwhile.
    for (const tally of read.values()) regions.push(tally.explanation(relative));
    return {
      table: table.name,
      operation,
      readPoint: joinHalves(moment.high, moment.low),
      elapsedMs,
      waitedMs: this.#waitedMs,
      regions,
      totals: totalsOf(
        regions,
        this.#read.reduce((sum, { rowsReturned }) => sum + rowsReturned, 0),
      ),
    };
  }
}

function boundsOf({
  encodedName,
  startKey,
  endKey,
}: ReadableRegion): Pick<RegionExplanation, 'encodedName' | 'startKey' | 'endKey'> {
  return { encodedName, startKey, endKey };
}

function overlaps({ startKey, endKey }: ReadableRegion, { from, to }: ScanSpec): boolean {
  return isBeforeEnd(startKey, to) && isBeforeEnd(from, endKey);
}

/** The sums over all regions. */
function totalsOf(regions: readonly RegionExplanation[], rowsReturned: number): ExplainTotals {
  const families = regions.flatMap((region) => region.families);
  const sources = families.flatMap((family) => family.sources);
  const files = sources.filter(({ path }) => path !== null);
  const sum = <T>(items: readonly T[], of: (item: T) => number): number =>
    items.reduce((total, item) => total + of(item), 0);
  const hidden = (name: keyof HiddenCells): number =>
    sum(families, (family) => family.cells.hidden[name]);
  const cells: CellCounts = {
    lookedAt: sum(families, (family) => family.cells.lookedAt),
    returned: sum(families, (family) => family.cells.returned),
    markers: sum(families, (family) => family.cells.markers),
    hidden: {
      marker: hidden('marker'),
      versions: hidden('versions'),
      ttl: hidden('ttl'),
      timeRange: hidden('timeRange'),
      filter: hidden('filter'),
      readPoint: hidden('readPoint'),
      column: hidden('column'),
      duplicate: hidden('duplicate'),
      storeLimit: hidden('storeLimit'),
    },
  };
  const read = regions.filter(({ ruledOut }) => ruledOut === null).length;
  const filesRead = files.filter(({ ruledOut }) => ruledOut === null).length;
  return {
    regionsRead: read,
    regionsRuledOut: regions.length - read,
    filesRead,
    filesRuledOut: files.length - filesRead,
    rowsReturned,
    cells,
    hints: {
      given: sum(families, ({ hints }) => hints.given),
      followed: sum(families, ({ hints }) => hints.followed),
    },
    seeks: sum(sources, ({ seeks }) => seeks),
    steps: sum(sources, ({ steps }) => steps),
    lazySeeksSaved: sum(families, ({ lazySeeksSaved }) => lazySeeksSaved),
    blocks: blocksOf(sources),
  };
}

function blocksOf(sources: readonly SourceExplanation[]): BlocksRead {
  const sum = (kind: keyof BlocksRead): BlockCounts => {
    const total = { fromCache: 0, fromCacheBytes: 0, fromDisk: 0, fromDiskBytes: 0 };
    for (const { blocks } of sources) {
      total.fromCache += blocks[kind].fromCache;
      total.fromCacheBytes += blocks[kind].fromCacheBytes;
      total.fromDisk += blocks[kind].fromDisk;
      total.fromDiskBytes += blocks[kind].fromDiskBytes;
    }
    return total;
  };
  return { data: sum('data'), index: sum('index'), bloom: sum('bloom') };
}
