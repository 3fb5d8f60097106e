/**
 * Declares every HTTP route once. A handler is registered under a route's name, and these follow
 * from the declaration: the access check (router.ts), the parameters that are read
 * and the refusal of all others (api/request.ts), and the OpenAPI document.
 */
import type { FastifyInstance, FastifyRequest, RouteHandlerMethod } from 'fastify';
import { invariant } from '../../io/index.ts';

export interface Route {
  readonly summary: string;
  /** A schema of openapi/responses.ts, or a content type. */
  readonly returns: string;
  /** On a server that has users. */
  readonly access: 'anyone' | 'user' | 'admin';
  /** Names of parameters, whose schemas are in openapi/parameters.ts. */
  readonly query: readonly string[];
  /** Members of a JSON body. */
  readonly body: readonly string[];
  readonly required?: readonly string[];
  /** Default: 1 MiB. */
  readonly bodyBytesMax?: number;
  /** Content types of a body that is not a JSON object of parameters. */
  readonly takes?: readonly string[];
  /** PUT is an alias of this POST. */
  readonly hasPut?: boolean;
  /** Left out of the request metrics: monitors poll it, or it streams as long as its client wants. */
  readonly isUncounted?: boolean;
}

type More = Partial<Route>;

const by =
  (access: Route['access']) =>
  (summary: string, returns: string, ...more: More[]): Route =>
    Object.assign({ summary, returns, access, query: [], body: [] }, ...more) as Route;
const anyone = by('anyone');
const user = by('user');
const admin = by('admin');

/** These take names that are separated by spaces. */
const query = (names: string): More => ({ query: names.split(' ') });
const body = (names: string): More => ({ body: names.split(' ') });
const anywhere = (names: string): More => ({ ...query(names), ...body(names) });
const required = (names: string): More => ({ required: names.split(' ') });

const LINES = 'application/x-ndjson';
const BYTES = 'application/octet-stream';
const WRITE_BYTES_MAX: number = 16 * 1024 * 1024;

const TINY: More = { bodyBytesMax: 4096 };
const SMALL: More = { bodyBytesMax: 64 * 1024 };
const LARGE: More = { bodyBytesMax: 4 * 1024 * 1024 };
const PUT: More = { hasPut: true };
const UNCOUNTED: More = { isUncounted: true };
const WRITE: More = { bodyBytesMax: WRITE_BYTES_MAX };
const STEP: More = { ...PUT, ...LARGE };
const LOADS: More = { ...PUT, takes: [LINES, BYTES] };

const NAME = 'label txn_id namespace db server_id';
const XID = 'format gtrid bqual';
const XA = `xid server_id ${XID}`;
const LOAD = 'table seq encoding epoch abort_on_error';
const BEGIN =
  'timeout idle_transaction_timeout prepared_timeout isolation timestamps producer epoch request_id job';
const START = 'job_id table prefix from allow_replay server_id';
const SUBTASK = 'subtask parallelism checkpoint';
const LEASE = 'lease owner server_id';
const READ = 'column filter versions as_of encoding';
const PAGE = 'prefix start stop after limit reversed where';
const BLOCK = 'column values encoding server_id';
const FORM = 'max_cells max_value_bytes typed';
const TASK =
  'task table tables options out dir dest src hfiles keep from to target get scan count action snapshot url release firstAskedMs client';

/** The members of parameters that are objects. */
export const NESTED_MEMBERS: Readonly<Record<string, readonly string[]>> = {
  expect: ['rows', 'cells'],
  xid: XID.split(' '),
};

/** The routes by name, which is `METHOD /path`. */
// prettier-ignore
export const ROUTES: Readonly<Record<string, Route>> = {
  'GET /': anyone('The web console', 'text/html'),
  'GET /console/console.js': anyone('A file of the web console', 'text/javascript; charset=utf-8'),
  'GET /console/console.css': anyone('A file of the web console', 'text/css; charset=utf-8'),
  'GET /console/icon.svg': anyone('A file of the web console', 'image/svg+xml'),
  'GET /console/LICENCES.txt': anyone('A file of the web console', 'text/plain; charset=utf-8'),
  'GET /live': anyone('200, also while the store waits for its lease', 'Ok'),
  'GET /health': anyone('200 if ok or degraded; 503 while writes are refused for good', 'Health'),
  'GET /metrics': anyone("Metrics in Prometheus' text format", 'text/plain'),
  'GET /advertise': anyone('The address that is advertised to clients', 'Address'),
  'PUT /advertise': admin('Set the advertised address', 'Address',
    body('address'), required('address')),
  'GET /api/openapi.json': anyone('This document', 'Object'),
  'GET /api/status': user('Health, memory, counters, latency and slow requests', 'Status',
    UNCOUNTED),
  'GET /api/config': admin('List the settings', 'Settings'),
  'POST /api/config': admin('Change a setting', 'Ok',
    body('name value keep'), required('name value'), PUT, SMALL),
  'GET /api/tso': admin("The oracle's state", 'Oracle', query('local')),
  'POST /api/tso': admin('Allocate TSOs', 'Oracle', query('local'), body('count'), SMALL),
  'GET /api/changes': user('The change feed', LINES,
    query('table from_tso to_tso follow heartbeat limit format mode encoding wrap'), UNCOUNTED),
  'GET /api/pins': user('List the leased pins', 'Pins', query(LEASE)),
  'POST /api/pins': user('Keep the current TSO readable for a lease', 'Pin', anywhere(LEASE), TINY),
  'POST /api/pins/renew': user("Start a pin's lease again", 'Pin',
    anywhere(`pin ${LEASE}`), required('pin'), TINY),
  'POST /api/pins/release': user('Release a pin', 'Ok',
    anywhere('pin server_id'), required('pin'), TINY),
  'POST /api/admin/tasks': admin('Run a backup, restore, export, import, fork or read', LINES,
    body(TASK), required('task'), UNCOUNTED),
  'POST /api/admin/fixture': admin("Name the store's current content", 'Ok',
    anywhere('fixture'), TINY),
  'POST /api/admin/reset': admin('Return to a fixture, or empty the store', 'Ok',
    anywhere('fixture'), TINY),

  'GET /api/tables': user('List the tables', 'Tables', query('namespace pattern server_id')),
  'GET /api/tables/:table': user('Describe a table', 'Table', query('server_id')),
  'POST /api/tables/:table/create': admin('Create a table', 'Ok',
    body('families splits encoding'), required('families'), WRITE),
  'POST /api/tables/:table/types': admin('Set column types', 'Ok',
    body('types'), required('types'), WRITE),
  'POST /api/tables/:table/flush': admin('Write the memstores to store files', 'Ok'),
  'POST /api/tables/:table/compact': admin('Run a major compaction', 'Ok'),
  'GET /api/tables/:table/regions': user('List the regions in key order', 'Regions',
    query('encoding')),
  'GET /api/tables/:table/files': user('List the store files', 'Files', query('encoding')),
  'GET /api/tables/:table/history': user('How far back the table can be read', 'History'),
  'GET /api/tables/:table/rows': user('Scan one page of rows', 'Rows',
    query(`${PAGE} index ${READ} ${FORM}`)),
  'GET /api/tables/:table/row': user('Get a row; an absent one has no cells', 'Row',
    query(`row ${READ} ${FORM}`), required('row')),
  'GET /api/tables/:table/explain': user('Explain a scan, or with row a get', 'Explanation',
    query(`row ${PAGE} ${READ}`)),
  'POST /api/tables/:table/cells': user('Scan one page of rows as a cell block', BYTES,
    body(`start stop limit pin refuse_ttl ${BLOCK}`)),
  'POST /api/tables/:table/changes': user('Follow the rows as cell blocks', BYTES,
    body(`after_tso after ignore_ttl progress ${BLOCK}`), required('after_tso'), UNCOUNTED),
  'POST /api/tables/:table/put': admin('Put cells', 'Commit',
    body('row cells ts edit typed encoding'), required('row cells'), WRITE),
  'POST /api/tables/:table/delete': admin('Delete a row, families or columns', 'Commit',
    body('row columns ts encoding'), required('row'), WRITE),

  'POST /api/transaction/begin': user('Begin a transaction', 'Transaction',
    anywhere(`label namespace db server_id ${BEGIN}`), STEP),
  'POST /api/transaction/load': user('Load puts and deletes', 'Load',
    query(`${NAME} ${LOAD}`), LOADS),
  'POST /api/transaction/prepare': user('Make the loads durable, not visible', 'Transaction',
    anywhere(`${NAME} expect prepared_timeout epoch`), STEP),
  'POST /api/transaction/commit': user('Commit', 'Transaction',
    query(`${NAME} by_hand one_phase`), body(`${NAME} by_hand items one_phase`), STEP),
  'POST /api/transaction/rollback': user('Roll back', 'Transaction',
    query(`${NAME} by_hand tombstone`), body(`${NAME} by_hand items tombstone`), STEP),
  'POST /api/transaction/fence': user("Raise a producer's epoch", 'Fence',
    anywhere('producer server_id'), STEP),
  'POST /api/transaction/check': user('Ask whether a stream job may start', 'Run',
    body(START), LARGE),
  'POST /api/transaction/join': user("Start a subtask of a stream job's sink", 'Run',
    body(`${START} sink ${SUBTASK}`), LARGE),
  'POST /api/transaction/takeover': user('Fence the earlier job and roll back its transactions',
    'Run', body(`run epoch since settled server_id ${SUBTASK}`), LARGE),
  'GET /api/transaction/status': user('The state of a transaction', 'Transaction', query(NAME)),
  'GET /api/transaction/list': user('List transactions by id', 'Transactions',
    query('namespace state prefix limit after reversed server_id')),
  'GET /api/transaction/get': user('Read a row in a snapshot transaction', 'Cells',
    query(`${NAME} table row encoding`), required('table row')),

  'POST /api/xa/start': user('Start an XA branch', 'Xa', body(`${XA} ${BEGIN}`), PUT),
  'POST /api/xa/load': user('Load puts and deletes into a branch', 'Load',
    query(`${XID} txn_id server_id ${LOAD}`), LOADS),
  'POST /api/xa/end': user('End the loads of a branch', 'Xa', body(`${XA} resume`), PUT),
  'POST /api/xa/prepare': user('Prepare a branch', 'Xa', body(XA), PUT),
  'POST /api/xa/commit': user('Commit a branch', 'Xa', body(`${XA} onephase`), PUT),
  'POST /api/xa/rollback': user('Roll back a branch', 'Xa', body(XA), PUT),
  'POST /api/xa/forget': user('Forget a completed branch', 'Xa', body(XA), PUT),
  'GET /api/xa/recover': user('List prepared and heuristically completed branches', 'Xa',
    query('prefix limit after server_id')),
};

/** Returns the declaration of a request's route, or undefined if no route matched. */
export const routeOf = (request: FastifyRequest): Route | undefined =>
  (request.routeOptions.config as { route?: Route }).route;

/**
 * Registers the handler of a route that is open to anyone. `Router` registers the others, with
 * `isChecked`. Throws InvariantError if the route is not declared or would lack its access check.
 */
export function addRoute(
  app: FastifyInstance,
  name: string,
  handler: RouteHandlerMethod,
  { isChecked = false }: { readonly isChecked?: boolean } = {},
): void {
  const route = ROUTES[name];
  invariant(route !== undefined, `the route ${name} is declared`);
  invariant(isChecked || route.access === 'anyone', `the route ${name} checks its caller`);
  const [method, url] = name.split(' ') as [string, string];
  app.route({ method: route.hasPut ? [method, 'PUT'] : method, url, config: { route }, handler });
}
