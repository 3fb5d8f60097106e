/**
 * `POST /api/tables/NAME/changes`: a table's changed rows, as an endless stream of frames.
 * Integers are big-endian.
 *
 *     frame    u32 length of the rest, u8 kind
 *     kind 1   u64 TSO, u32 length and the last row if the commit goes on (else length 0), then for
 *              each changed row: u32 length, its old cells, u32 length, its new cells (cell_blocks.ts)
 *     kind 2   an error in the API's JSON; the stream ends
 *     kind 3   replaces kind 1 if `progress` is asked for: u64 TSO that all later changes reach,
 *              u8 1 while the position is so old that the reader should keep its pin, then as kind 1
 *
 * A frame's TSO and row are the `after_tso` and `after` that resume the stream after it. The first
 * frame, and one each second without changes, has no rows.
 */
import { NO_BYTES } from '../../../../base/cell/index.ts';
import type { ChangeCell, RowChanges, RowFeedOptions } from '../../../../core/feed/index.ts';
import { countedStream } from '../../large_responses.ts';
import { shownError } from '../answers.ts';
import { bytesOf } from '../byte_text.ts';
import { encodeRow, project, projectionOf } from './cell_blocks.ts';
import type { Projection } from './cell_blocks.ts';
import type { ApiDependencies } from '../dependencies.ts';
import { columnsOf } from '../read_options.ts';
import { badRequest, bigintOf, flagOf, readParameters, tableNameOf } from '../request.ts';
import type { Parameters } from '../request.ts';
import { BYTES_TYPE, sendAs } from '../../router.ts';
import type { Router } from '../../router.ts';

// On the wire.
const KIND_ROWS = 1;
const KIND_ERROR = 2;
const KIND_PROGRESS = 3;

export function addRowChangesRoute(router: Router, deps: ApiDependencies): void {
  const { connection } = deps;
  // These responses never end, so a server that closes does not wait for them.
  const closers = new Set<() => void>();
  router.scope.addHook('preClose', (done) => {
    for (const close of closers) close();
    done();
  });
  router.add('POST /api/tables/:table/changes', async (request, reply) => {
    const stop = new AbortController();
    const close = (): void => void reply.raw.destroy();
    closers.add(close);
    reply.raw.once('close', () => {
      closers.delete(close);
      stop.abort();
    });
    const body = await readParameters(request, connection.transactions.serverId);
    const projection = projectionOf(body);
    const hasProgress = flagOf(body, 'progress');
    const feed = connection.followRows(optionsOf(body, tableNameOf(request), stop.signal));
    // Read the first frame now, so that a refusal comes while a status can still be sent.
    const first = await feed.next();
    // An open feed holds the WAL, also if the response is never read.
    const release = (): void => void feed.return().catch((error) => request.log.warn(error));
    if (stop.signal.aborted) release();
    else stop.signal.addEventListener('abort', release);
    const frames = framesOf(first.value!, feed, (changes) =>
      rowsFrame(changes, projection, hasProgress),
    );
    return sendAs(reply, BYTES_TYPE, countedStream(deps, reply, frames));
  });
}

function optionsOf(body: Parameters, table: string, signal: AbortSignal): RowFeedOptions {
  const afterTso = bigintOf(body, 'after_tso');
  if (afterTso === undefined) throw badRequest('after_tso is missing: give the TSO of a pin');
  const after = bytesOf(body, 'after', null);
  const { families, columns } = columnsOf(body);
  const isAll = families.length + columns.length === 0;
  const selects = (cell: ChangeCell): boolean =>
    isAll ||
    families.includes(cell.family) ||
    columns.some(
      ([family, name]) => family === cell.family && Buffer.compare(name, cell.qualifier) === 0,
    );
  return {
    table,
    afterTso,
    afterRow: after.length === 0 ? null : after,
    families: isAll ? null : [...families, ...columns.map(([family]) => family)],
    selects,
    ignoresTtl: flagOf(body, 'ignore_ttl'),
    signal,
  };
}

async function* framesOf(
  first: RowChanges,
  rest: AsyncGenerator<RowChanges, void, void>,
  encode: (changes: RowChanges) => Buffer,
): AsyncGenerator<Buffer> {
  try {
    yield encode(first);
    for await (const changes of rest) yield encode(changes);
  } catch (error) {
    const json = Buffer.from(JSON.stringify(shownError(error).body));
    yield Buffer.concat(withLength([Uint8Array.of(KIND_ERROR), json]));
  }
}

function rowsFrame(
  { tso, lastRow, rows, watermark, needsPin }: RowChanges,
  projection: Projection | null,
  hasProgress: boolean,
): Buffer {
  const head = Buffer.allocUnsafe(hasProgress ? 18 : 9);
  let at = head.writeUInt8(hasProgress ? KIND_PROGRESS : KIND_ROWS);
  if (hasProgress) at = head.writeUInt8(Number(needsPin), head.writeBigUInt64BE(watermark, at));
  head.writeBigUInt64BE(tso, at);
  const blocks = rows.flatMap(({ before, after }) =>
    [before, after].flatMap((cells) => withLength([project(encodeRow(cells), projection)])),
  );
  return Buffer.concat(withLength([head, ...withLength([lastRow ?? NO_BYTES]), ...blocks]));
}

function withLength(pieces: readonly Uint8Array[]): Uint8Array[] {
  const length = Buffer.allocUnsafe(4);
  length.writeUInt32BE(pieces.reduce((sum, piece) => sum + piece.length, 0));
  return [length, ...pieces];
}
