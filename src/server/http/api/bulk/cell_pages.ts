/**
 * `POST /api/tables/NAME/cells`: one page of a scan as a cell block (cell_blocks.ts), which the
 * region's scanner writes itself. The server keeps no cursor. The header `x-tso` has the read
 * point, and `x-next-start` the `start` of the next page in base64, unless the range has ended.
 */
import { END, WAIT, compareBytes, joinHalves } from '../../../../base/cell/index.ts';
import type { RegionService } from '../../../../core/engine/index.ts';
import { yieldToLoop } from '../../../../io/index.ts';
import { canonicalTableName, normalizeScan, readSavedTypes } from '../../../../base/model/index.ts';
import type { KeyText, ScanSpec } from '../../../../base/model/index.ts';
import { CellBatch } from '../../../../storage/region/index.ts';
import type { RegionRows } from '../../../../storage/region/index.ts';
import { HttpRefusal } from '../answers.ts';
import { bytesOf } from '../byte_text.ts';
import { project, projectionOf, refuseTtl } from './cell_blocks.ts';
import type { ApiDependencies } from '../dependencies.ts';
import { selectedColumns } from '../read_options.ts';
import { sendRead } from '../read_responses.ts';
import { badRequest, bigintOf, flagOf, numberOf, readParameters, tableNameOf } from '../request.ts';
import type { Parameters } from '../request.ts';
import { BYTES_TYPE } from '../../router.ts';
import type { Router } from '../../router.ts';

/** A page ends with the row that reaches this size, or with its region. */
const PAGE_BYTES: number = 2 * 1024 * 1024;
const CHUNK_BYTES: number = 256 * 1024;
/** The scan yields to other requests after it has examined this many cells. */
const EXAMINED_MAX = 20_000;

interface Page {
  readonly block: Buffer;
  readonly tso: bigint;
  readonly nextStart: Uint8Array | null;
}

export function addCellPageRoute(router: Router, deps: ApiDependencies): void {
  const { admin, service, leasedPins, transactions } = deps.connection;
  router.add('POST /api/tables/:table/cells', async (request, reply) => {
    const body = await readParameters(request, transactions.serverId);
    const { key } = readSavedTypes(await admin.describeTable(tableNameOf(request)));
    const spec = specOf(body, key);
    const projection = projectionOf(body);
    return sendRead(deps, reply, BYTES_TYPE, async () => {
      if (spec.asOf !== null) leasedPins.check(spec.asOf);
      const name = canonicalTableName(tableNameOf(request));
      const { block, tso, nextStart } = await service.track(() =>
        readPage(service, name, spec, flagOf(body, 'refuse_ttl'), () => request.socket.destroyed),
      );
      const bytes = project(block, projection);
      const next = nextStart && { 'x-next-start': Buffer.from(nextStart).toString('base64') };
      return { body: bytes, heldBytes: bytes.length, headers: { 'x-tso': String(tso), ...next } };
    });
  });
}

function specOf(body: Parameters, key: KeyText | null): ScanSpec {
  const limit = numberOf(body, 'limit');
  if (limit === 0) throw badRequest('limit is at least 1');
  const pin = bigintOf(body, 'pin');
  return normalizeScan({
    ...selectedColumns({ column: body['column'], encoding: body['encoding'] }),
    start: bytesOf(body, 'start', key),
    stop: bytesOf(body, 'stop', key),
    ...(limit === undefined ? {} : { limit }),
    ...(pin === undefined ? {} : { asOf: pin }),
  });
}

async function readPage(
  service: RegionService,
  name: string,
  spec: ScanSpec,
  refusesTtl: boolean,
  isAbandoned: () => boolean,
): Promise<Page> {
  const { reads } = service;
  const moment = await reads.moment(spec, undefined);
  const tso = joinHalves(moment.high, moment.low);
  const table = reads.table(name, spec);
  const region = table.regionOf(spec.from);
  const batch = new CellBatch(CHUNK_BYTES, refusesTtl ? 'taggedBlock' : 'block');
  batch.rowBytesMax = table.settings.maxRowSizeBytes;
  const scanner = reads.openRegion(table, region, spec, moment);
  if (scanner === null) return { block: Buffer.alloc(0), tso, nextStart: null };
  try {
    const isRegionDone = await fill(service, scanner, batch, spec.limit, isAbandoned);
    const next = isRegionDone
      ? region.endKey
      : Buffer.concat([batch.rowAt(batch.size - 1), Uint8Array.of(0)]);
    const hasMore = next.length > 0 && (spec.to.length === 0 || compareBytes(next, spec.to) < 0);
    const block = Buffer.concat(batch.pieces());
    return {
      block: refusesTtl ? refuseTtl(block, name) : block,
      tso,
      nextStart: hasMore ? next : null,
    };
  } finally {
    scanner.close();
  }
}

/** Reads until the page is full. Returns whether the region has no more rows in the range. */
async function fill(
  { env }: RegionService,
  scanner: RegionRows,
  batch: CellBatch,
  rowsMax: number,
  isAbandoned: () => boolean,
): Promise<boolean> {
  const limits = { resultsMax: rowsMax, bytesMax: PAGE_BYTES, examinedMax: EXAMINED_MAX };
  for (;;) {
    const state = scanner.next(batch, limits);
    if (batch.size >= rowsMax || batch.bytes >= PAGE_BYTES) return false;
    if (state === END) return true;
    await (state === WAIT ? scanner.load() : yieldToLoop(env.timers));
    if (isAbandoned()) throw new HttpRefusal(400, 'ABANDONED', 'the client has left');
  }
}
