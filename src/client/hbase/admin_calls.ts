/** The calls that make up one administrative operation. */
import { NO_BYTES } from '../../base/cell/index.ts';
import type { TableSchema } from '../../base/model/index.ts';
import { decodeResponse, encodeRequest } from '../../protocol/hbase/admin/codec.ts';
import type {
  AdminMethod,
  AdminRequest,
  AdminResponse,
} from '../../protocol/hbase/admin/schema.ts';
import { Fields, decodeTable, encodeTableName } from '../../protocol/hbase/index.ts';
import { errorOfFailure } from '../errors.ts';
import { requestOf } from '../rpc/session.ts';
import type { Operation } from '../rpc/session.ts';
import type { Cluster } from './cluster.ts';
import { tableNotFound } from './locator.ts';
import type { Region, TableState } from './locator.ts';
import { copyMessage } from './registry.ts';

/** GetProcedureResultResponse.State. The others are FINISHED and NOT_FOUND, which means long ago. */
const RUNNING = 1;
const POLL_FIRST_MS = 10;
const POLL_LONGEST_MS = 250;

type RegionMethod = 'FlushRegion' | 'CompactRegion' | 'GetRegionInfo';

export class AdminCalls {
  readonly #cluster: Cluster;
  readonly #op: Operation;

  constructor(cluster: Cluster, op: Operation) {
    this.#cluster = cluster;
    this.#op = op;
  }

  state(table: string): Promise<TableState | null> {
    return this.#cluster.locator.state(this.#op, table);
  }

  regions(table: string | null): Promise<Region[]> {
    return this.#cluster.locator.list(this.#op, table);
  }

  /** Returns a table's descriptor. Throws TableNotFoundException. */
  async schema(table: string): Promise<TableSchema> {
    const request = { names: [encodeTableName(table)], includeSystem: true };
    const [schema] = (await this.read('GetTableDescriptors', request)).schemas;
    if (schema === undefined) throw tableNotFound(table);
    return decodeTable(new Fields(schema));
  }

  read<M extends AdminMethod>(method: M, request: AdminRequest<M>): Promise<AdminResponse<M>> {
    return this.#master(method, request, true);
  }

  write<M extends AdminMethod>(method: M, request: AdminRequest<M>): Promise<AdminResponse<M>> {
    return this.#master(method, request, false);
  }

  async #master<M extends AdminMethod>(
    method: M,
    fields: AdminRequest<M>,
    isRepeatable: boolean,
  ): Promise<AdminResponse<M>> {
    const request = requestOf(method, encodeRequest(method, fields));
    return decodeResponse(
      method,
      await this.#cluster.callMaster(this.#op, request, copyMessage, isRepeatable),
    );
  }

  /** Submits a procedure and waits for it. */
  async procedure<M extends AdminMethod>(method: M, request: AdminRequest<M>): Promise<void> {
    const { procId } = (await this.write(method, request)) as { procId?: string };
    if (procId !== undefined) await this.finished(procId);
  }

  /** Waits for a procedure. Throws its failure, or OutcomeUnknownException if the wait fails. */
  async finished(procId: string): Promise<void> {
    let result!: AdminResponse<'getProcedureResult'>;
    try {
      await this.until(async () => {
        result = await this.read('getProcedureResult', { procId });
        return result.state !== RUNNING;
      });
    } catch (error) {
      throw this.#op.unknown(error);
    }
    if (result.failure === undefined) return;
    const { className = 'java.io.IOException', message = '' } = result.failure.cause ?? {};
    throw errorOfFailure({ className, text: message, doNotRetry: true });
  }

  /** Polls until the condition holds. */
  async until(isDone: () => Promise<boolean>): Promise<void> {
    for (
      let waitMs = POLL_FIRST_MS;
      !(await isDone());
      waitMs = Math.min(2 * waitMs, POLL_LONGEST_MS)
    ) {
      await this.#op.sleep(waitMs);
    }
  }

  /** Visits the start key of each region in turn; regions may split or merge meanwhile. */
  async eachRegion(table: string, visit: (row: Uint8Array) => Promise<unknown>): Promise<void> {
    let row = NO_BYTES;
    do {
      await visit(row);
      row = (await this.#cluster.locator.locate(this.#op, table, row)).endKey;
      this.#op.renew();
    } while (row.length > 0);
  }

  /** Calls AdminService on the server of the row's region. */
  async region<M extends RegionMethod>(
    method: M,
    table: string,
    row: Uint8Array,
    fields: AdminRequest<M>,
  ): Promise<AdminResponse<M>> {
    const message = await this.#cluster.callRegion(this.#op, {
      table,
      row,
      service: 'AdminService',
      isRepeatable: true,
      decode: copyMessage,
      request: ({ specifier }) =>
        requestOf(method, encodeRequest(method, { ...fields, region: specifier })),
    });
    return decodeResponse(method, message);
  }
}
