/**
 * Calls MultiRowMutationEndpoint, which locks rows of one region, checks conditions and applies
 * mutations (MultiRowMutation.proto). An endpoint from before conditions skips their field and writes
 * anyway. Its response lacks `processed`, so each server first gets a call without mutations.
 */
import { checkRow } from '../../base/mutation/index.ts';
import type { ByteMutation } from '../../base/mutation/index.ts';
import { writeMutation } from '../../protocol/hbase/client/index.ts';
import type { RpcRequest } from '../../protocol/hbase/client/index.ts';
import { Fields, ProtoWriter } from '../../protocol/hbase/index.ts';
import { UnsupportedOperationException } from '../errors.ts';
import { codeOf, requestOf } from '../rpc/session.ts';
import type { Operation } from '../rpc/session.ts';
import type { Cluster } from './cluster.ts';
import type { Location } from './locator.ts';
import { copyMessage } from './registry.ts';

interface MultiRowCall {
  /** The method of the API, for errors. */
  readonly method: string;
  readonly table: string;
  /** All rows of the mutations and conditions; at least one. */
  readonly rows: readonly Uint8Array[];
  readonly mutations: readonly ByteMutation[];
  /** Condition messages. */
  readonly conditions: readonly Uint8Array[];
}

/**
 * Returns whether the conditions held. Throws WrongRegionException, OutcomeUnknownException and,
 * with nothing written, UnsupportedOperationException if the server cannot check them.
 */
export async function callMultiRow(
  op: Operation,
  cluster: Cluster,
  call: MultiRowCall,
): Promise<boolean> {
  const { method, table, rows, mutations, conditions } = call;
  const { checkingServers } = cluster;
  let server = '';
  let isProbe = false;
  const request = (location: Location): RpcRequest => {
    // The region may have split or moved since the last attempt.
    for (const row of rows) checkRow(row, cluster.session.keyedOf(table), location, method);
    server = location.address.key;
    isProbe =
      mutations.length > 0 &&
      conditions.length > 0 &&
      !cluster.isCellar &&
      !checkingServers.has(server);
    return encodeRequest(location, isProbe ? { ...call, mutations: [] } : call);
  };
  const writes = (): boolean => !isProbe && mutations.length > 0;
  const response = await cluster
    .callRegion(op, {
      table,
      row: rows[0]!,
      get isRepeatable() {
        return !writes();
      },
      decode: copyMessage,
      request,
    })
    .catch((error: unknown) => {
      if (codeOf(error) !== 'UnknownProtocolException') throw error;
      throw new UnsupportedOperationException(
        `${method} needs org.apache.hadoop.hbase.coprocessor.MultiRowMutationEndpoint on table '${table}': add it to hbase.coprocessor.region.classes or to the table's coprocessors`,
        { cause: error },
      );
    });
  const processed = new Fields(response).message(2)?.message(2)?.big(1) ?? null;
  if (processed !== null) {
    checkingServers.add(server);
    return processed !== 0n && (!isProbe || callMultiRow(op, cluster, call));
  }
  if (conditions.length === 0) return true;
  checkingServers.delete(server);
  const reason = `the HBase at ${server} ignores the conditions of MultiRowMutationEndpoint`;
  // The server was replaced by an older one since its probe.
  if (writes()) throw op.unknown(reason);
  throw new UnsupportedOperationException(
    `${method} has written nothing: ${reason}. Upgrade it to 2.4.17 or later`,
  );
}

function encodeRequest(
  location: Location,
  { rows, mutations, conditions }: MultiRowCall,
): RpcRequest {
  const writer = new ProtoWriter();
  writer.bytes(1, location.specifier);
  const call = writer.begin(2);
  writer.bytes(1, rows[0]!);
  writer.string(2, 'MultiRowMutationService');
  writer.string(3, 'MutateRows');
  const body = writer.begin(4);
  for (const mutation of mutations) writeMutation(writer, 1, mutation, null);
  for (const condition of conditions) writer.bytes(5, condition);
  writer.end(body);
  writer.end(call);
  return requestOf('ExecService', writer.take());
}
