/** HBase's REST API over a portable connection: finds a request's resource and runs it. */
import { NO_MEMORY_FOR_RESPONSE } from '../../memory/index.ts';
import type { Claim } from '../../memory/index.ts';
import type { Env } from '../../../io/index.ts';
import { Call, percentDecode } from './call.ts';
import { getClusterVersion, getRegions, getStatus, getVersion } from './cluster.ts';
import type { RestDependencies } from './dependencies.ts';
import { RestError, errorResponse } from './exchange.ts';
import type { RestRequest, RestResponse } from './exchange.ts';
import {
  alterNamespace,
  createNamespace,
  dropNamespace,
  getNamespace,
  listNamespaces,
  namespaceTables,
} from './namespaces.ts';
import { MULTIGET_ROWS, getMany, getRows, scanStateless } from './reads.ts';
import { Scanners } from './scanners.ts';
import { dropTable, getSchema, listTables, putSchema, tableExists } from './tables.ts';
import { remove, write } from './writes.ts';

type Handler = (deps: RestDependencies, call: Call) => RestResponse | Promise<RestResponse>;

interface Resource {
  /** Its name in metrics. */
  readonly name: string;
  /** Matches the encoded path, and captures `Call#name` and `Call#tail`. */
  readonly path: RegExp;
  readonly methods: ReadonlyMap<string, Handler>;
}

function resource(name: string, path: RegExp, methods: Record<string, Handler>): Resource {
  return { name, path, methods: new Map(Object.entries(methods)) };
}

/** The first that matches is taken. */
function listResources(scanners: Scanners): Resource[] {
  const open: Handler = (_, call) => scanners.open(call);
  return [
    resource('tables', /^\/?$/, { GET: listTables }),
    resource('version', /^\/version(?:\/rest)?\/?$/, { GET: getVersion }),
    resource('version', /^\/version\/cluster\/?$/, { GET: getClusterVersion }),
    resource('status', /^\/status\/cluster\/?$/, { GET: getStatus }),
    resource('namespaces', /^\/namespaces\/?$/, { GET: listNamespaces }),
    resource('namespace', /^\/namespaces\/([^/]+)\/tables\/?$/, { GET: namespaceTables }),
    resource('namespace', /^\/namespaces\/([^/]+)\/?$/, {
      GET: getNamespace,
      POST: createNamespace,
      PUT: alterNamespace,
      DELETE: dropNamespace,
    }),
    resource('exists', /^\/([^/]+)\/exists\/?$/, { GET: tableExists }),
    resource('regions', /^\/([^/]+)\/regions\/?$/, { GET: getRegions }),
    resource('schema', /^\/([^/]+)\/schema\/?$/, {
      GET: getSchema,
      PUT: putSchema,
      POST: putSchema,
      DELETE: dropTable,
    }),
    resource('scanner', /^\/([^/]+)\/scanner\/?$/, { PUT: open, POST: open }),
    resource('scanner', /^\/([^/]+)\/scanner\/([^/]+)\/?$/, {
      GET: (_, call) => scanners.next(call),
      DELETE: (_, call) => scanners.release(call),
    }),
    resource('multiget', /^\/([^/]+)\/multiget(?:\/([^/]*))?\/?$/, { GET: getMany }),
    resource('scan', /^\/([^/]+)\/([^/]*\*)$/, { GET: scanStateless }),
    resource('row', /^\/([^/]+)\/(.+)$/, { GET: getRows, PUT: write, POST: write, DELETE: remove }),
  ];
}

/** A response, and what the request log needs to know of its request. */
export interface RestOutcome {
  readonly response: RestResponse;
  /** From a fixed set, such as `GET row`. */
  readonly operation: string;
  readonly table: string | null;
}

/** A scanner has moved past the rows of its response, so a second read would miss them. */
const REPEATABLE_READS: ReadonlySet<string> = new Set(['GET row', 'GET multiget', 'GET scan']);

const sizeOf = ({ body, heldBytes }: RestResponse): number =>
  (body?.length ?? 0) + (heldBytes?.() ?? 0);

/** Returns the response of `read` when it fits, or status 503 if the wait ends without memory. */
async function readWithin(claim: Claim, read: () => Promise<RestResponse>): Promise<RestResponse> {
  const admitted = await claim.read(read, sizeOf, ({ rest }) => rest?.return());
  return (
    admitted?.value ??
    errorResponse(new RestError(503, NO_MEMORY_FOR_RESPONSE, { 'Retry-After': '1' }))
  );
}

export class RestGateway {
  readonly #deps: RestDependencies;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #scanners: Scanners;
  readonly #resources: readonly Resource[];

  constructor(deps: RestDependencies, env: Pick<Env, 'clock' | 'timers' | 'random'>) {
    this.#deps = deps;
    this.#env = env;
    this.#scanners = new Scanners(deps, env);
    this.#resources = listResources(this.#scanners);
  }

  /** Runs a request, and counts its response in `claim`. Never throws: an error becomes its response. */
  async handle(request: RestRequest, claim?: Claim): Promise<RestOutcome> {
    const call = new Call(request, this.#env);
    const method = request.method === 'HEAD' ? 'GET' : request.method;
    const found = this.#resources.find(({ path }) => path.test(call.path));
    const operation = found?.methods.has(method) ? `${method} ${found.name}` : 'unknown';
    if (claim && operation === 'GET multiget') claim.rowsAtOnce = MULTIGET_ROWS;
    const run = (): Promise<RestResponse> => this.#run(call, method, found).catch(errorResponse);
    const response = await (claim && REPEATABLE_READS.has(operation)
      ? readWithin(claim, run)
      : run());
    claim?.set(sizeOf(response));
    const hasTable = call.name !== '' && found?.name !== 'namespace';
    return { response, operation, table: hasTable ? call.name : null };
  }

  async #run(call: Call, method: string, found: Resource | undefined): Promise<RestResponse> {
    if (found === undefined) throw new RestError(404, 'no such resource: try /table/schema');
    const handler = found.methods.get(method);
    if (handler === undefined) {
      const headers = { Allow: [...found.methods.keys(), 'OPTIONS'].join(', ') };
      if (method === 'OPTIONS') return { status: 200, headers };
      throw new RestError(405, `use ${headers.Allow}`, headers);
    }
    // As in the HTTP API, every user may read.
    if (method !== 'GET' && found.name !== 'scanner' && !call.request.caller.isAdmin) {
      throw new RestError(403, 'only an administrator may change rows, tables and namespaces');
    }
    const [, name = '', tail = ''] = found.path.exec(call.path)!;
    call.name = percentDecode(name, true).toString();
    call.tail = tail;
    return handler(this.#deps, call);
  }

  /** Closes the open scanners. */
  close(): Promise<void> {
    return this.#scanners.close();
  }
}
