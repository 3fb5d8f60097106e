/**
 * `table.transact` on Apache HBase. The work reads without locks and buffers its writes. The commit
 * is one call to MultiRowMutationEndpoint, which locks the rows, checks a condition for everything
 * that was read, and applies the writes. If a condition fails, the work runs again.
 */
import { OperationList, tooManyConflicts, TransactionTable } from '../../base/calls/index.ts';
import type { PrefixScope, TransactRegion, TransactRequest } from '../../base/calls/index.ts';
import { toBytes } from '../../base/cell/index.ts';
import { UnknownRegionException, shown } from '../../base/model/index.ts';
import type {
  PortableRegion,
  PortableTransaction,
  TableSchema,
  TransactResult,
} from '../../base/model/index.ts';
import type { ByteMutation } from '../../base/mutation/index.ts';
import { notOnHBase } from '../errors.ts';
import type { Limits } from '../options.ts';
import type { Operation } from '../rpc/session.ts';
import { AdminCalls } from './admin_calls.ts';
import type { Cluster } from './cluster.ts';
import { callMultiRow } from './multi_row.ts';
import { TransactAttempt } from './transact_attempt.ts';
import type { RowAccess } from './replace.ts';

const BACKOFF_MS_MAX = 200;

interface TransactContext {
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
  const describe = (own: Limits): Promise<TableSchema> => {
    const read = (op: Operation): Promise<TableSchema> => new AdminCalls(cluster, op).schema(table);
    return session.run(`describeTable of table '${table}'`, own, read, true);
  };
  const testPolicy: PrefixScope['testPolicy'] = (test) =>
    session.policies.test(table, test, describe);
  for (let attempts = 1; attempts <= attemptsMax; attempts++) {
    const region = await run((op) => findRegion(op, cluster, request.region));
    const tx = new TransactAttempt(access, region);
    const commit = (writes: readonly ByteMutation[]): Promise<boolean> =>
      run((op) => {
        const conditions = tx.conditions(writes.length > 0);
        const call = { method: 'transact', table, rows: tx.rows, mutations: writes, conditions };
        return callMultiRow(op, cluster, call);
      });
    const prefix: PrefixScope = {
      ...request.region,
      bounds: region,
      keyed: access.table,
      testPolicy,
      tenantLength: (enough) =>
        session.policies.tenantLength(table, request.region.target as Uint8Array, enough, describe),
    };
    const list = new OperationList();
    const outcome = await list.runWork(() =>
      work(new TransactionTable(list, tx, prefix, request.mistakes)),
    );
    // An error that the work derived from inconsistent reads is not the caller's to see.
    const writes = 'error' in outcome ? [] : await tx.writes(durability);
    if ((writes.length === 0 && tx.readCount <= 1) || (await commit(writes))) {
      if ('error' in outcome) throw outcome.error;
      await tx.checkReplaces();
      return { tso: null, value: outcome.value, attempts };
    }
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
