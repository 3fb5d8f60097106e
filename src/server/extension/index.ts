/**
 * CellarService: the embedded API for `connect()`. `wire/extension` describes the messages. Where
 * the server has users or tokens, they guard the same things as over HTTP: the oracle, settings,
 * backups, vacuum, the change feed and two-phase transactions.
 */
import { AuthenticationException } from '../../client/index.ts';
import { StoreException } from '../../io/index.ts';
import { requireArray, shown } from '../../model/index.ts';
import { EXTENSION_METHOD, EXTENSION_SERVICE, encodeValues } from '../../wire/extension/index.ts';
import { Authenticator } from '../http/api/auth.ts';
import type { ApiAuth } from '../http/api/auth.ts';
import { isLoopback } from '../net/place.ts';
import type {
  RpcAnswer,
  RpcCall,
  RpcPeer,
  RpcService,
  ServerDependencies,
} from '../rpc/service.ts';
import { METHODS, dispatch } from './dispatch.ts';
import { callTable } from './long_calls.ts';
import { RequestDecoder, encodeResult } from './messages.ts';
import { methodNames } from './methods.ts';
import { ClientSession, createResources } from './session.ts';

const FOR_ADMINISTRATORS = methodNames('tso knobs setKnob taskOpen vacuum');

interface Invocation {
  readonly authorization: unknown;
  readonly kind: unknown;
  readonly table: unknown;
  readonly method: unknown;
  readonly args: readonly unknown[];
}

export function extensionService(deps: ServerDependencies, auth: ApiAuth | undefined): RpcService {
  const { logger } = deps;
  const authenticator = new Authenticator(auth);
  const sessions = new WeakMap<RpcPeer, ClientSession>();
  const resources = createResources(deps);
  const decoder = new RequestDecoder(deps.env.timers);
  const sessionOf = ({ peer, signal }: RpcCall): ClientSession => {
    if (!sessions.has(peer)) sessions.set(peer, new ClientSession(deps, signal, resources));
    return sessions.get(peer)!;
  };
  const run = (call: RpcCall, { kind, table, method, args }: Invocation): unknown => {
    if (kind === 'connection' && method === 'httpUrl') return deps.place.httpUrlFor(call.peer);
    const session = sessionOf(call);
    if (kind === 'table')
      return callTable(session.table(table as string), method, args, deps.env.timers);
    session.requestBytes = call.param.length;
    return dispatch(deps, session, kind, method, args);
  };
  const invoke = async (call: RpcCall): Promise<RpcAnswer> => {
    let logged: Partial<RpcAnswer> = {};
    try {
      const values = decoder.decode(call);
      const invocation = readInvocation(values instanceof Promise ? await values : values);
      logged = describeInvocation(invocation);
      if (!authenticator.isOpen) await authorize(authenticator, invocation);
      else if (invocation.method === 'taskOpen' && deps.isLocal !== true) requireLocal(call.peer);
      const message = encodeResult(await run(call, invocation), deps.env.timers);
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
