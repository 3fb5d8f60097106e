/** Names the calls of `connect()` for the request metrics and the slow log. */
import type { RpcAnswer } from '../rpc/service.ts';
import { METHODS, methodNames } from './methods.ts';
import type { SessionResources } from './session_resources.ts';

const LONG_POLLS = methodNames('feedNext feedWait taskNext');
/** The methods whose first or second argument is a table's name or descriptor. */
const TABLE_FIRST = methodNames(`scanOpen files regions createTable alterTable
  addFamily modifyFamily dropFamily enableTable disableTable isEnabled truncateTable dropTable
  tableExists describeTable flush compact bulkLoad split mergeRegions normalize vacuum
  commitRecords`);
const TABLE_SECOND = methodNames('snapshot cloneSnapshot get scan');

interface Call {
  readonly table: unknown;
  readonly method: unknown;
  readonly args: readonly unknown[];
}

const memberOf = (value: unknown, name: string | number): unknown =>
  (value as Record<string, unknown> | null | undefined)?.[name];

/** Returns the names of a call that has not run yet. Its arguments may be invalid. */
export function nameCall(resources: SessionResources, call: Call): Partial<RpcAnswer> {
  const { method, args } = call;
  if (LONG_POLLS.has(method)) return { operation: null };
  const operation = METHODS.has(method) ? (method as string) : 'unknown';
  const table = call.table ?? findTable(resources, call);
  if (typeof table !== 'string') return { operation };
  const inner = method === 'transactCall' ? args[3] : null;
  return typeof inner === 'string' ? { operation, table, inner } : { operation, table };
}

function findTable(resources: SessionResources, { method, args }: Call): unknown {
  const [first, second, third] = args;
  if (method === 'transactBegin') return first ?? memberOf(memberOf(args[4], 0), 1);
  if (TABLE_FIRST.has(method)) return memberOf(first, 'name') ?? first;
  if (TABLE_SECOND.has(method)) return second;
  if (method === 'transactCall') return third ?? resources.tableOf(first);
  // A list of operations is named by its first.
  if (method === 'transactCalls')
    return memberOf(memberOf(second, 0), 1) ?? resources.tableOf(first);
  // A commit over several tables is named by its first write.
  if (method === 'transactEnd') return resources.tableOf(first) ?? memberOf(memberOf(second, 0), 0);
  return resources.tableOf(first);
}
