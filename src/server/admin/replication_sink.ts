/**
 * ReplicateWALEntry: applies the edits that a cluster ships to its peer (HBase: ReplicationSink).
 * Cells have their final timestamps, so a batch that is shipped again changes nothing.
 */
import {
  KEY_AT,
  ROW_AT,
  TYPE_PUT,
  equalBytes,
  keyValueFault,
  u16,
  u32,
} from '../../base/cell/index.ts';
import { Shipment } from '../../tools/migration/index.ts';
import {
  DoNotRetryIOException,
  canonicalTableName,
  isEntryFamily,
  isEntryRow,
  recordFamiliesOf,
} from '../../base/model/index.ts';
import { ASYNC_WAL, mutationOfBlock } from '../../base/mutation/index.ts';
import type { ByteMutation } from '../../base/mutation/index.ts';
import type { Decoded } from '../../protocol/hbase/admin/schema.ts';
import { CellBlock, MalformedMessageException } from '../../protocol/hbase/index.ts';
import type { AdminHandler } from '../master/service.ts';
import type { ServerDependencies } from '../rpc/service.ts';

/** The family of the log's own markers, such as those of bulk loads (HBase: WALEdit.METAFAMILY). */
const META_FAMILY: Uint8Array = Buffer.from('METAFAMILY');

/** Returns the handler. It responds once every cell is on disk; after an error the source retries. */
export function replicationSink({
  connection,
  engine,
  env,
  place,
  logger,
}: ServerDependencies): AdminHandler<'ReplicateWALEntry'> {
  const ownId = place.clusterId.replaceAll('-', '');
  return async (request, call) => {
    const block = new CellBlock(call.cells);
    const shipment = new Shipment(connection);
    for (const { key, keyValues, cellCount = 0 } of request.entries) {
      if (key?.table === undefined || keyValues.length > 0) {
        throw new DoNotRetryIOException(
          'a WAL entry needs a table, and its cells in the cell block',
        );
      }
      const table = canonicalTableName(key.table);
      const cells = block.bytes.subarray(block.at, block.skip(cellCount));
      // The edit has been here before: applying it again would close a loop.
      if (key.clusterIds.some((id) => hexOf(id) === ownId)) continue;
      const write = async (): Promise<void> => {
        const local = recordFamiliesOf(engine.catalog.find(table)?.schema ?? { families: [] });
        const { rows, markers } = splitByRow(cells, local);
        if (markers > 0)
          logger.warn({ table }, 'skipped a replicated bulk load or other WAL marker');
        for (const row of rows) {
          // The source has given up, and may already be shipping newer edits.
          call.signal.throwIfAborted();
          await engine.mutations.mutateRow(table, [row], null);
        }
      };
      const { region = '', sequence = 0, writeMs = env.clock.nowMs() } = key;
      const edit = { table, region, sequence: Number(sequence), writeMs: Number(writeMs) };
      await shipment.apply(edit, write, call.signal);
    }
    await connection.sync();
    return {};
  };
}

const hexOf = ({ most = '0', least = '0' }: Decoded<'Uuid'>): string =>
  [most, least].map((half) => BigInt(half).toString(16).padStart(16, '0')).join('');

/**
 * Returns a mutation for each span of one row's cells, without those of the source's indexes.
 * `local` are the families of the local table's records. Throws MalformedMessageException.
 */
function splitByRow(
  cells: Uint8Array,
  local: readonly { name: string }[],
): { rows: ByteMutation[]; markers: number } {
  const spans: { row: Uint8Array; from: number; to: number }[] = [];
  let markers = 0;
  for (let at = 0, to; at < cells.length; at = to) {
    to = at + 4 + u32(cells, at);
    const fault = keyValueFault(cells, at + 4, to - at - 4);
    if (fault !== null) throw new MalformedMessageException(`Malformed WAL entry: ${fault}`);
    const rowAt = at + 4 + ROW_AT;
    const rowEnd = rowAt + u16(cells, rowAt - 2);
    const row = cells.subarray(rowAt, rowEnd);
    const last = spans.at(-1);
    const family = cells.subarray(rowEnd + 1, rowEnd + 1 + cells[rowEnd]!);
    const name = Buffer.from(family).toString('latin1');
    if (isEntryFamily(name) && !local.some((one) => one.name === name)) {
      // The source may have indexes that are unknown here, and a record's delete has a marker in
      // their families too. Any other put is data, which must stall until its family is added.
      const type = cells[at + 4 + KEY_AT + u32(cells, at + 4) - 1];
      if (type !== TYPE_PUT || isEntryRow(name, row)) continue;
    }
    if (equalBytes(family, META_FAMILY)) markers++;
    else if (last?.to === at && equalBytes(last.row, row)) last.to = to;
    else spans.push({ row, from: at, to });
  }
  // One sync for the whole call makes them durable.
  const rows = spans.map(({ row, from, to }) =>
    mutationOfBlock(row, cells.subarray(from, to), ASYNC_WAL),
  );
  return { rows, markers };
}
