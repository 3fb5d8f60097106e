/** Runs one call of the embedded API for a client. Only the listed methods can be called. */
import type { StoreConnection } from '../../embedded/index.ts';
import { IllegalArgumentException, requireText, shown } from '../../base/model/index.ts';
import type { Bytes, ReadOptions, ScanOptions, TransactionName } from '../../base/model/index.ts';
import { AccessDeniedException } from '../errors.ts';
import {
  ADMIN,
  CONNECTION,
  FEEDS,
  GROUPS,
  PINS,
  SCANS,
  SESSION,
  TASKS,
  TRANSACTIONS,
  TRANSACTS,
  XA,
  callMethod,
} from './methods.ts';
import type { ClientSession } from './session.ts';
import type { SessionDependencies } from './session_resources.ts';

/**
 * Returns the result of a call on anything but a table. Throws what the method throws, and
 * IllegalArgumentException for an unknown target or method.
 */
export function dispatch(
  deps: SessionDependencies,
  session: ClientSession,
  kind: unknown,
  method: unknown,
  args: readonly unknown[],
): unknown {
  const { connection } = deps;
  switch (kind) {
    case 'session':
      if (TRANSACTS.has(method)) return callMethod(session.transacts, TRANSACTS, method, args);
      if (SCANS.has(method)) return callMethod(session.scans, SCANS, method, args);
      if (PINS.has(method)) return callMethod(session.pins, PINS, method, args);
      if (FEEDS.has(method)) return callMethod(session.feeds, FEEDS, method, args);
      if (TASKS.has(method)) return callMethod(session.tasks, TASKS, method, args);
      if (GROUPS.has(method)) return callMethod(session.groups, GROUPS, method, args);
      return callMethod(session, SESSION, method, args);
    case 'admin':
      if (method === 'bulkLoad')
        return bulkLoad({ ...deps, paths: deps.paths.of(session.client) }, args);
      return callMethod(connection.admin, ADMIN, method, args);
    case 'connection':
      if (method === 'serverId') return connection.transactions.serverId;
      return callMethod(connection, CONNECTION, method, args);
    case 'transactions':
      return callTransactions(connection, method, args);
    case 'xa':
      return callMethod(connection.xa, XA, method, args);
    default:
      throw new IllegalArgumentException(`the target ${shown(kind)} of a call is unknown`);
  }
}

async function bulkLoad(
  { connection, paths }: SessionDependencies,
  args: readonly unknown[],
): Promise<unknown> {
  const [, dir, options] = args as [unknown, string, { move?: unknown } | undefined];
  requireText('The folder of a bulk load', dir);
  await paths.checkSource(dir);
  if (options?.move === true && !(await paths.mayRemove(dir))) {
    throw new AccessDeniedException(
      `cannot move the files in ${dir}: the server removes files only inside its --allow-path folders. Load them without move`,
    );
  }
  return callMethod(connection.admin, ADMIN, 'bulkLoad', args);
}

function callTransactions(
  { transactions }: StoreConnection,
  method: unknown,
  args: readonly unknown[],
): unknown {
  const [name, table, first, second] = args as [TransactionName, string, unknown, ReadOptions];
  if (method === 'get')
    return transactions.read(name, table, (view) => view.get(first as Bytes, second));
  if (method === 'scan')
    return transactions.read(name, table, (view) => view.scan(first as ScanOptions));
  return callMethod(transactions, TRANSACTIONS, method, args);
}
