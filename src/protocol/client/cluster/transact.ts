/**
 * `table.transact` on Apache HBase. The work reads without locks and buffers its writes. The commit
 * is one call to MultiRowMutationEndpoint, which locks the rows, checks a condition for everything
 * that was read, and applies the writes. If a condition fails, the work runs again.
 */
import { OperationList, tooManyConflicts, transactionTable } from '../../../base/front/index.ts';
import type { TransactRegion, TransactRequest } from '../../../base/front/index.ts';
import { toBytes } from '../../../base/cell/index.ts';
import { UnknownRegionException, shown } from '../../../base/model/index.ts';
import type {
  PortableRegion,
  PortableTransaction,
  TransactResult,
} from '../../../base/model/index.ts';
import { checkRow } from '../../../base/mutation/index.ts';
import type { ByteMutation } from '../../../base/mutation/index.ts';
import { writeMutation } from '../../wire/client/index.ts';
import { Fields, ProtoWriter } from '../../wire/index.ts';
import { UnsupportedOperationException, notOnHBase } from '../errors.ts';
import type { Limits } from '../options.ts';
import { codeOf, requestOf } from '../rpc/session.ts';
import type { Operation } from '../rpc/session.ts';
import type { Cluster } from './cluster.ts';
import { OutsideWrites } from './own_writes.ts';
import { copyMessage } from './registry.ts';
import { TransactAttempt } from './transact_attempt.ts';
import type { RowAccess } from './replace.ts';

const BACKOFF_MS_MAX = 200;

export interface TransactContext {
  readonly cluster: Cluster;
  readonly limits: Limits;
  readonly access: RowAccess;
}

/** Throws as `Table#transact` does, and OutcomeUnknownException, UnsupportedOperationException. */
export async function transact<T>(
  { cluster, limits, access }: TransactContext,
  request: TransactRequest & { readonly region: TransactRegion },
  work: (tx: PortableTransaction) => Promise<T>,
): Promise<TransactResult<T>> {
  const { attemptsMax, durability } = request;
  const { table } = request.region;
  const { session } = cluster;
  if (request.nonce !== null) throw notOnHBase('A nonce', 'record the transaction in a row');
  const run = <R>(step: (op: Operation) => Promise<R>): Promise<R> =>
    session.run(`a transaction on table ${table}`, limits, step, true);
  const outside = new OutsideWrites(table);
  for (let attempts = 1; attempts <= attemptsMax; attempts++) {
    const region = await run((op) => findRegion(op, cluster, request.region));
    const tx = new TransactAttempt(access, region);
    const commit = (writes: readonly ByteMutation[]): Promise<boolean> =>
      run((op) => mutateRows(op, cluster, table, tx, writes));
    const list = new OperationList();
    const outcome = await cluster.work.run(outside, () =>
      list.runWork(() => work(transactionTable(list, tx))),
    );
    // An error that the work derived from inconsistent reads is not the caller's to see.
    const writes = 'error' in outcome ? [] : await tx.writes(durability);
    cluster.work.check(table, writes);
    if ((writes.length === 0 && tx.readCount <= 1) || (await commit(writes))) {
      if ('error' in outcome) throw outcome.error;
      await tx.checkReplaces();
      return { tso: null, value: outcome.value, attempts };
    }
    outside.lose(tx.rowsRead);
    const waitMs = session.env.random.int(Math.min(2 ** attempts, BACKOFF_MS_MAX));
    await run((op) => op.sleep(waitMs));
  }
  throw tooManyConflicts(request);
}

async function findRegion(
  op: Operation,
  { locator }: Cluster,
  { table, target }: TransactRegion,
): Promise<PortableRegion> {
  if (!('region' in target)) return locator.locate(op, table, target);
  return regionNamed(await locator.list(op, table), target.region);
}

/** Returns the region with this full or encoded name. Throws UnknownRegionException. */
export function regionNamed<R extends PortableRegion>(regions: readonly R[], name: string): R {
  const bytes = Buffer.from(toBytes(name));
  const found = regions.find((region) => region.encodedName === name || bytes.equals(region.name));
  if (found === undefined) throw new UnknownRegionException(`Region ${shown(name)} was not found`);
  return found;
}

/** Returns whether the conditions held (MultiRowMutation.proto: MutateRowsRequest). */
async function mutateRows(
  op: Operation,
  cluster: Cluster,
  table: string,
  tx: TransactAttempt,
  writes: readonly ByteMutation[],
): Promise<boolean> {
  const body = new ProtoWriter();
  for (const mutation of writes) writeMutation(body, 1, mutation, null);
  for (const condition of tx.conditions(writes.length > 0)) body.bytes(5, condition);
  const { rows } = tx;
  try {
    const response = await cluster.callRegion(op, {
      table,
      row: rows[0]!,
      isRepeatable: writes.length === 0,
      decode: copyMessage,
      request: (location) => {
        // The region may have split since the work began.
        for (const row of rows) checkRow(row, tx, location, 'transact');
        const writer = new ProtoWriter();
        writer.bytes(1, location.specifier);
        const call = writer.begin(2);
        writer.bytes(1, rows[0]!);
        writer.string(2, 'MultiRowMutationService');
        writer.string(3, 'MutateRows');
        writer.bytes(4, body.take());
        writer.end(call);
        return requestOf('ExecService', writer.take());
      },
    });
    const processed = new Fields(response).message(2)?.message(2)?.big(1) ?? null;
    if (processed !== null) return processed !== 0n;
  } catch (error) {
    if (codeOf(error) !== 'UnknownProtocolException') throw error;
    throw new UnsupportedOperationException(
      `transact needs org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint on table '${table}': add it to hbase.coprocessor.region.classes or to the table's coprocessors`,
      { cause: error },
    );
  }
  throw op.unknown('the server is older than HBase 2.4 and ignores conditions');
}
