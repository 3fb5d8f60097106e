/**
 * CellarService: the embedded API for `connect()`. `wire/extension` describes the messages. Only the
 * listed methods can be called. Where the server has users or tokens, they guard the same things as
 * over HTTP: the oracle, settings, backups, vacuum, the change feed and two-phase transactions.
 */
import { AuthenticationException } from '../../client/index.ts';
import type { StoreConnection } from '../../embedded/index.ts';
import { StoreException } from '../../io/index.ts';
import { IllegalArgumentException, requireArray, requireText, shown } from '../../model/index.ts';
import type { Bytes, ReadOptions, ScanOptions, TransactionName } from '../../model/index.ts';
import { EXTENSION_METHOD, EXTENSION_SERVICE, encodeValues } from '../../wire/extension/index.ts';
import { AccessDeniedException } from '../errors.ts';
import { Authenticator } from '../http/api/auth.ts';
import type { ApiAuth } from '../http/api/auth.ts';
import { isLoopback } from '../place.ts';
import type { RpcAnswer, RpcCall, RpcPeer, RpcService, ServerParts } from '../rpc/service.ts';
import { callTable } from './long_calls.ts';
import { RequestDecoder, encodeResult } from './messages.ts';
import { TABLE, callMethod, methodNames } from './methods.ts';
import { ClientSession } from './session.ts';

const CONNECTION = methodNames('tso files regions status sync listPins releasePin knobs setKnob');
const ADMIN = methodNames(`createNamespace dropNamespace listNamespaces createTable alterTable
  addFamily modifyFamily dropFamily enableTable disableTable isEnabled truncateTable dropTable
  tableExists describeTable flush compact snapshot listSnapshots deleteSnapshot cloneSnapshot
  restoreSnapshot bulkLoad split mergeRegions isSwitchOn setSwitch normalize listTables
  describeNamespace alterNamespace vacuum`);
const TRANSACTIONS = methodNames('begin load prepare commit rollback status list fence');
const XA = methodNames('start end load prepare commit rollback forget recover');
const SESSION = methodNames(`scanOpen scanNext pin openPin feedOpen feedNext transactBegin
  transactCall transactEnd reporting taskOpen taskNext release`);
const FOR_ADMINISTRATORS = methodNames('tso knobs setKnob taskOpen vacuum');

const METHODS: ReadonlySet<unknown> = new Set([
  ...[CONNECTION, ADMIN, TRANSACTIONS, XA, SESSION, TABLE].flatMap((names) => [...names]),
  ...methodNames('serverId httpUrl scan'),
]);

interface Invocation {
  readonly authorization: unknown;
  readonly kind: unknown;
  readonly table: unknown;
  readonly method: unknown;
  readonly args: readonly unknown[];
}

export function extensionService(parts: ServerParts, auth: ApiAuth | undefined): RpcService {
  const { connection, logger } = parts;
  const authenticator = new Authenticator(auth);
  const sessions = new WeakMap<RpcPeer, ClientSession>();
  const resources = { count: 0 };
  const decoder = new RequestDecoder(parts.env.timers);
  const sessionOf = ({ peer, signal }: RpcCall): ClientSession => {
    if (!sessions.has(peer)) sessions.set(peer, new ClientSession(parts, signal, resources));
    return sessions.get(peer)!;
  };
  const dispatch = (call: RpcCall, { kind, table, method, args }: Invocation): unknown => {
    switch (kind) {
      case 'table':
        return callTable(sessionOf(call).table(table as string), method, args, parts.env.timers);
      case 'session':
        return callMethod(sessionOf(call), SESSION, method, args);
      case 'admin':
        if (method === 'bulkLoad') return bulkLoad(parts, args);
        return callMethod(connection.admin, ADMIN, method, args);
      case 'connection':
        if (method === 'serverId') return connection.transactions.serverId;
        if (method === 'httpUrl') return parts.place.httpUrlFor(call.peer);
        return callMethod(connection, CONNECTION, method, args);
      case 'transactions':
        return callTransactions(connection, method, args);
      case 'xa':
        return callMethod(connection.xa, XA, method, args);
      default:
        throw new IllegalArgumentException(`the target ${shown(kind)} of a call is unknown`);
    }
  };
  const invoke = async (call: RpcCall): Promise<RpcAnswer> => {
    let logged: Partial<RpcAnswer> = {};
    try {
      const values = decoder.decode(call);
      const invocation = readInvocation(values instanceof Promise ? await values : values);
      logged = describeInvocation(invocation);
      if (!authenticator.isOpen) await authorize(authenticator, invocation);
      else if (invocation.method === 'taskOpen') requireLocal(call.peer);
      const message = encodeResult(await dispatch(call, invocation), parts.env.timers);
      return { message: message instanceof Promise ? await message : message, ...logged };
    } catch (error) {
      if (!(error instanceof StoreException))
        logger.error({ err: error }, 'a call of connect() failed');
      return { message: encodeValues([false, error]), ...logged, hasFailed: true };
    }
  };
  return { name: EXTENSION_SERVICE, methods: new Map([[EXTENSION_METHOD, invoke]]) };
}

function readInvocation(values: readonly unknown[]): Invocation {
  const [authorization, target, method, args] = values;
  requireArray(target, 'The target of a call');
  requireArray(args, 'The arguments of a call');
  return { authorization, kind: target[0], table: target[1], method, args };
}

/** Returns how the request log names the call. */
function describeInvocation({ table, method }: Invocation): Partial<RpcAnswer> {
  if (method === 'feedNext' || method === 'taskNext') return { operation: null };
  const operation = METHODS.has(method) ? (method as string) : 'unknown';
  return typeof table === 'string' ? { operation, table } : { operation };
}

async function bulkLoad(
  { connection, paths }: ServerParts,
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

/** Tasks write the server's files, and the RPC port is often open where the HTTP port is not. */
function requireLocal({ remoteAddress }: RpcPeer): void {
  if (isLoopback(remoteAddress)) return;
  throw new AuthenticationException(
    'a server without users runs backups only for clients on its own machine: configure an administrator, and pass the option credentials to connect',
  );
}

async function authorize(
  authenticator: Authenticator,
  { authorization: header, kind, method }: Invocation,
): Promise<void> {
  const needsAdmin = FOR_ADMINISTRATORS.has(method);
  if (!needsAdmin && kind !== 'transactions' && kind !== 'xa' && method !== 'feedOpen') return;
  const caller = await authenticator.authenticate(typeof header === 'string' ? header : undefined);
  if (caller !== null && (caller.isAdmin || !needsAdmin)) return;
  throw new AuthenticationException(
    `${shown(method === 'taskOpen' ? 'backups' : method)} needs ${needsAdmin ? 'an administrator' : 'a user'} of this server: pass the option credentials to connect`,
  );
}
