/** Gets that run later than their call, at the read point of that call. */
import { joinHalves } from '../../../base/cell/index.ts';
import type { ReadRequest } from '../../../base/calls/index.ts';
import type { Result } from '../../../base/model/index.ts';
import type { RegionServer } from '../region_server.ts';

export interface PinnedGets {
  /** Throws as `Table#get` does, and if the store has closed or lost that history meanwhile. */
  readonly get: (row: Uint8Array) => Promise<Result | null>;
  readonly release: () => void;
}

/** Keeps the history of the read until `release`. Without `asOf`, it pins it synchronously. */
export async function pinGets(
  engine: RegionServer,
  name: string,
  { spec, asOf }: ReadRequest,
): Promise<PinnedGets> {
  const { reads, past } = engine;
  const moment = spec.asOf === null ? reads.presentMoment(spec) : await reads.moment(spec, asOf);
  const table = reads.table(name, spec);
  const tso = joinHalves(moment.high, moment.low);
  const hold = reads.hold(moment);
  const get = async (row: Uint8Array): Promise<Result | null> => {
    engine.checkOpen();
    past.floors.check(table.id, tso, table.name);
    const seen = past.seenAt(table, table.regionOf(row), tso);
    return reads.getIn(seen.table, seen.region, row, spec, moment);
  };
  return { get, release: () => hold.release() };
}
