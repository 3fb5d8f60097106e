/**
 * `GET` and `POST /api/tso` in Doris's envelope, for a store's oracle and for one that fails over.
 * Doris's four integers are written as exact JSON integers, so the JSON is built as text.
 */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { StoreException } from '../../../io/index.ts';
import { StoreClosedException, TransactionException } from '../../../model/index.ts';
import { formatTso } from '../../../tso/index.ts';
import type { Membership, OracleSnapshot } from '../../../tso/index.ts';
import { HttpRefusal } from './answers.ts';
import { forward, isForwardedTo } from './forward.ts';
import type { Master, TextAnswer } from './forward.ts';
import type { ApiDependencies, RouteDependencies } from './dependencies.ts';
import { badRequest, jsonBody, numberOf } from './request.ts';

const COUNT_MAX = 10_000;
const BODY_BYTES_MAX = 64 * 1024;

/** The oracle behind the routes. */
export interface TsoSource {
  readonly id: string;
  /** Returns the server that answers such a request, or null for this one. */
  remoteMaster(method: 'GET' | 'POST'): Master | null;
  localSnapshot(): OracleSnapshot;
  snapshot(): OracleSnapshot | Promise<OracleSnapshot>;
  allocate(count: number): Promise<{ first: bigint; last: bigint }>;
  membership?(): Membership;
}

/**
 * Adds the routes of a store's oracle. An allocation does not wait until the commits below it are
 * visible, as `Connection#tso` does, so the next reads of tables in this scope wait instead.
 */
export function addStoreTsoRoutes(scope: FastifyInstance, deps: ApiDependencies): void {
  const { readPoint } = deps.connection.service;
  let visible: Promise<void> | undefined;
  const allocated = (): void => {
    // After a WAL failure, reads go on at the last read point.
    visible = readPoint.whenAllApplied()?.catch(() => undefined);
  };
  addTsoRoutes(scope, deps, storeTsoSource(deps, allocated));
  scope.addHook('preHandler', ({ method, routeOptions: { url = '' } }, _reply, done) => {
    const readsTable =
      url.startsWith('/api/tables') && (method === 'GET' || url.endsWith('/cells'));
    if (readsTable && visible !== undefined) void visible.then(() => done());
    else done();
  });
}

/** Returns a store's oracle. It always allocates itself; `tsoMasterUrl` redirects only reads. */
function storeTsoSource(
  { connection, options }: ApiDependencies,
  allocated: () => void,
): TsoSource {
  const { tsoMasterUrl: url } = options;
  const snapshot = (): OracleSnapshot => {
    connection.service.checkOpen();
    return connection.service.oracle.snapshot();
  };
  return {
    get id() {
      return connection.transactions.serverId;
    },
    remoteMaster: (method) => (method === 'GET' && url !== undefined ? { url } : null),
    localSnapshot: snapshot,
    snapshot,
    allocate: async (count) => {
      connection.service.checkOpen();
      const range = await connection.service.oracle.allocate(count);
      allocated();
      return range;
    },
  };
}

export function addTsoRoutes(
  app: FastifyInstance,
  deps: RouteDependencies,
  source: TsoSource,
): void {
  const route = (
    method: 'GET' | 'POST',
    handler: (request: FastifyRequest) => Promise<TextAnswer>,
  ): void => {
    app.route({
      method,
      url: '/api/tso',
      handler: async (request, reply) => {
        let envelope: TextAnswer;
        try {
          deps.callerOf(request, true);
          envelope = await handler(request);
        } catch (error) {
          envelope = failure(error);
        }
        return send(reply, envelope, deps.options.dorisStatusCodes === true);
      },
    });
  };
  const state = (snapshot: OracleSnapshot): TextAnswer =>
    success(snapshotText(snapshot, source.membership?.()));
  route('GET', async (request) => {
    const query = request.query as Readonly<Record<string, unknown>>;
    if (query['local'] === 'true') return state(source.localSnapshot());
    const master = isForwardedTo(request, source.id) ? null : source.remoteMaster('GET');
    if (master === null) return state(await source.snapshot());
    // A master without an id is not told that the request was forwarded.
    const path = master.id === undefined ? '/api/tso?local=true' : '/api/tso';
    return withAddress(await forward(deps, master, request, { path }), master);
  });
  route('POST', async (request) => {
    const count = numberOf(await jsonBody(request, BODY_BYTES_MAX), 'count') ?? 1;
    if (count < 1 || count > COUNT_MAX) throw badRequest(`count is from 1 to ${COUNT_MAX}`);
    const master = isForwardedTo(request, source.id) ? null : source.remoteMaster('POST');
    if (master !== null) {
      const call = { path: '/api/tso', body: { count } };
      return withAddress(await forward(deps, master, request, call), master);
    }
    const { first, last } = await source.allocate(count);
    return success(`{"first":"${first}","last":"${last}"}`);
  });
}

function send(reply: FastifyReply, { status, text }: TextAnswer, isDoris: boolean): FastifyReply {
  if (status === 401) reply.header('www-authenticate', 'Basic realm="cellar"');
  return reply
    .code(isDoris ? 200 : status)
    .header('content-type', 'application/json; charset=utf-8')
    .header('cache-control', 'no-store')
    .send(text);
}

const success = (data: string): TextAnswer => ({
  status: 200,
  text: `{"code":0,"msg":"success","data":${data}}`,
});

function snapshotText(snapshot: OracleSnapshot, membership: Membership | undefined): string {
  const { role, term, masterUrl, problem } = membership ?? {};
  const members = JSON.stringify({ role, term, master_url: masterUrl, problem }).slice(1, -1);
  const { currentTso, committedTso, initialized, reason, serverId } = snapshot;
  return (
    `{"window_end_physical_time":${snapshot.windowEndPhysicalTime},"current_tso":${currentTso},` +
    `"current_tso_physical_time":${snapshot.currentTsoPhysicalTime},` +
    `"current_tso_logical_counter":${snapshot.currentTsoLogicalCounter},` +
    `"current_tso_text":"${currentTso}","current_tso_time":${JSON.stringify(formatTso(currentTso))},` +
    `"committed_tso":"${committedTso}",` +
    `"initialized":${initialized},"reason":${JSON.stringify(reason)},"server_id":${JSON.stringify(serverId)}` +
    `${members === '' ? '' : `,${members}`}}`
  );
}

function failure(error: unknown): TextAnswer {
  const message = error instanceof Error ? error.message : String(error);
  const status = statusOf(error);
  return {
    status,
    text: JSON.stringify({ code: status, msg: wordOf(status), data: message }),
  };
}

function statusOf(error: unknown): number {
  if (error instanceof HttpRefusal) return error.statusCode;
  if (error instanceof TransactionException) return 400;
  if (error instanceof StoreClosedException) return 503;
  return error instanceof StoreException && error.retryable ? 503 : 500;
}

function wordOf(status: number): string {
  switch (status) {
    case 400:
      return 'Bad Request';
    case 401:
      return 'Unauthorized';
    case 403:
      return 'Forbidden';
    case 502:
      return 'Bad Gateway';
    case 503:
      return 'Service Unavailable';
    case 504:
      return 'Gateway Timeout';
    default:
      return 'Internal Server Error';
  }
}

/** Returns the master's answer with its address added. */
function withAddress({ status, text }: TextAnswer, { url }: Master): TextAnswer {
  const opening = '"data":{';
  const at = text.indexOf(opening);
  if (status !== 200 || at < 0) return { status: status === 200 ? 502 : status, text };
  const cut = at + opening.length;
  const address = JSON.stringify(new URL(url).host);
  return { status, text: `${text.slice(0, cut)}"master_fe_addr":${address},${text.slice(cut)}` };
}
