/** Serves Get, and the gets of batches. */
import { END, WAIT } from '../../../base/cell/index.ts';
import { oneRowOf } from '../../../core/engine/index.ts';
import type { RegionService } from '../../../core/engine/index.ts';
import { forExistence } from '../../../base/model/index.ts';
import type { Result } from '../../../base/model/index.ts';
import { CellBatch } from '../../../storage/region/index.ts';
import {
  ProtoReader,
  ProtoWriter,
  ResultWriter,
  readGet,
  writeQueryMetrics,
} from '../../../protocol/hbase/index.ts';
import type { CellsOut, GetMessage, UserClasses } from '../../../protocol/hbase/index.ts';
import { RemoteException } from '../exceptions.ts';
import type { RpcAnswer, RpcCall, RpcPeer, SystemRegion } from '../service.ts';
import { checkRowInRegion, isStoreRegion } from './regions.ts';
import type { FoundRegion, RegionFinder } from './regions.ts';

/** The limits for a get of a system table: one whole row. */
const ONE_ROW = { resultsMax: 1, bytesMax: Infinity };

export class Gets {
  readonly classes: UserClasses | undefined;
  readonly #engine: RegionService;
  readonly #regions: RegionFinder;

  constructor(engine: RegionService, regions: RegionFinder, classes?: UserClasses) {
    this.classes = classes;
    this.#engine = engine;
    this.#regions = regions;
  }

  /** GetRequest { 1 region · 2 get } → GetResponse { 1 result }. */
  get(call: RpcCall): RpcAnswer | Promise<RpcAnswer> {
    const reader = new ProtoReader(call.param);
    let found: FoundRegion | SystemRegion | null = null;
    let get: GetMessage | null = null;
    while (reader.next()) {
      if (reader.field === 1) found = this.#regions.find(reader.message());
      else if (reader.field === 2) get = readGet(reader.message(), this.classes);
      else reader.skip();
    }
    if (found === null || get === null) {
      throw new RemoteException('DoNotRetryIOException', 'A get needs a region and what to get');
    }
    const out = { cellBlocks: call.peer.cellBlocksForGets, cellTags: call.peer.cellTags };
    call.isGet = true;
    const result = this.read(found, get, call.peer);
    return result instanceof Promise
      ? result.then((value) => getAnswer(value, get, out))
      : getAnswer(result, get, out);
  }

  /** Returns the row, or null if it has no cells. It is synchronous if the row is in memory. */
  read(
    found: FoundRegion | SystemRegion,
    get: GetMessage,
    peer: RpcPeer,
  ): Result | null | Promise<Result | null> {
    if (get.closestRowBefore) {
      throw new RemoteException(
        'UnknownProtocolException',
        'Is this a pre-hbase-1.0.0 or asynchbase client? Client is invoking getClosestRowBefore removed in hbase-2.0.0 replaced by reverse Scan.',
      );
    }
    if (!isStoreRegion(found)) return readSystemRow(found, get, peer);
    checkRowInRegion(get.row, found, 'Get');
    this.#engine.checkOpen();
    const spec = get.existenceOnly ? forExistence(get.spec) : get.spec;
    return this.#engine.reads.getIn(found.table, found.region, get.row, spec);
  }
}

/** Writes the fields of a get's Result. */
export function writeGetResult(
  results: ResultWriter,
  result: Result | null,
  { existenceOnly, wantsMetrics }: Pick<GetMessage, 'existenceOnly' | 'wantsMetrics'>,
): void {
  if (!existenceOnly) {
    results.fields(result);
    // HBase sends no metrics with an empty result, because its client shares one object for all.
    if (wantsMetrics && result !== null) writeQueryMetrics(results.writer, 6);
    return;
  }
  results.fields(null);
  results.writer.bool(3, result !== null);
}

function getAnswer(result: Result | null, get: GetMessage, out: CellsOut): RpcAnswer {
  const size = out.cellBlocks || result === null ? 16 : 64 + result.packed.length * 2;
  const writer = new ProtoWriter(size);
  const results = new ResultWriter(writer, out);
  const mark = writer.begin(1);
  writeGetResult(results, result, get);
  writer.end(mark);
  return { message: writer.take(), cells: results.cells };
}

async function readSystemRow(
  region: SystemRegion,
  get: GetMessage,
  peer: RpcPeer,
): Promise<Result | null> {
  const spec = oneRowOf(get.spec, get.row);
  const scanner = region.open({ ...spec, to: region.justAfter?.(get.row) ?? spec.to }, peer);
  const batch = new CellBatch();
  try {
    for (;;) {
      const state = scanner.next(batch, ONE_ROW);
      if (batch.size > 0) return batch.result(0);
      if (state === END) return null;
      if (state === WAIT) await scanner.load();
    }
  } finally {
    scanner.close();
  }
}
