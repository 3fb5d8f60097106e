/** The parameters that each route reads. Any other gets a warning (warnings.ts). */

export interface RouteParameters {
  readonly query?: readonly string[];
  /** Members of a JSON body. */
  readonly body?: readonly string[];
}

const NAME = ['label', 'txn_id', 'namespace', 'db', 'server_id'];
const XID = ['format', 'gtrid', 'bqual'];
const LOAD = ['table', 'seq', 'encoding', 'epoch', 'abort_on_error'];
const BEGIN = [
  ...['timeout', 'idle_transaction_timeout', 'prepared_timeout'],
  ...['isolation', 'timestamps', 'producer', 'epoch', 'request_id', 'job'],
];
const START = ['job_id', 'table', 'prefix', 'from', 'allow_replay', 'server_id'];
const SUBTASK = ['subtask', 'parallelism', 'checkpoint'];
const READ = ['column', 'filter', 'versions', 'as_of', 'encoding'];
const PAGE = ['prefix', 'start', 'stop', 'after', 'limit', 'reversed'];
const BLOCK = ['column', 'values', 'encoding', 'server_id'];
const CUT = ['max_cells', 'max_value_bytes'];

const anywhere = (...names: string[]): RouteParameters => ({ query: names, body: names });
const decision = (...names: string[]): RouteParameters => ({
  query: [...NAME, 'by_hand', ...names],
  body: [...NAME, 'by_hand', 'items', ...names],
});
const xa = (...names: string[]): RouteParameters => ({
  body: ['xid', 'server_id', ...XID, ...names],
});

/** By the path that the route is registered with. A route that is not listed takes none. */
export const ROUTE_PARAMETERS: Readonly<Record<string, RouteParameters>> = {
  '/advertise': { body: ['address'] },
  '/metrics': { query: ['legacy'] },
  '/api/admin/fixture': anywhere('fixture'),
  '/api/admin/reset': anywhere('fixture'),
  '/api/admin/tasks': {
    body: [
      ...['task', 'table', 'tables', 'options', 'out', 'dir', 'dest', 'src', 'hfiles', 'keep'],
      ...['from', 'to', 'target', 'get', 'scan', 'count', 'action', 'snapshot', 'types'],
    ],
  },
  '/api/changes': {
    query: [
      ...['table', 'from_tso', 'to_tso', 'follow', 'heartbeat', 'limit'],
      ...['format', 'mode', 'encoding', 'wrap'],
    ],
  },
  '/api/config': { body: ['name', 'value', 'keep'] },
  '/api/pins': anywhere('lease', 'owner', 'server_id'),
  '/api/pins/release': anywhere('pin', 'server_id'),
  '/api/pins/renew': anywhere('pin', 'lease', 'owner', 'server_id'),
  '/api/tables': { query: ['namespace', 'pattern', 'server_id'] },
  '/api/tables/:table': { query: ['server_id'] },
  '/api/tables/:table/cells': { body: ['start', 'stop', 'limit', 'pin', 'refuse_ttl', ...BLOCK] },
  '/api/tables/:table/changes': {
    body: ['after_tso', 'after', 'ignore_ttl', 'progress', ...BLOCK],
  },
  '/api/tables/:table/create': { body: ['families', 'splits', 'encoding'] },
  '/api/tables/:table/delete': { body: ['row', 'columns', 'ts', 'encoding'] },
  '/api/tables/:table/explain': { query: ['row', ...PAGE, ...READ] },
  '/api/tables/:table/files': { query: ['encoding'] },
  '/api/tables/:table/put': { body: ['row', 'cells', 'ts', 'encoding'] },
  '/api/tables/:table/regions': { query: ['encoding'] },
  '/api/tables/:table/row': { query: ['row', ...READ, ...CUT] },
  '/api/tables/:table/rows': { query: [...PAGE, 'index', ...READ, ...CUT] },
  '/api/tables/:table/types': { body: ['types'] },
  '/api/transaction/begin': anywhere('label', 'namespace', 'db', 'server_id', ...BEGIN),
  '/api/transaction/check': { body: START },
  '/api/transaction/commit': decision('one_phase'),
  '/api/transaction/fence': anywhere('producer', 'server_id'),
  '/api/transaction/get': { query: [...NAME, 'table', 'row', 'encoding'] },
  '/api/transaction/join': { body: [...START, 'sink', ...SUBTASK] },
  '/api/transaction/list': {
    query: ['namespace', 'state', 'prefix', 'limit', 'after', 'server_id'],
  },
  '/api/transaction/load': { query: [...NAME, ...LOAD] },
  '/api/transaction/prepare': anywhere(...NAME, 'expect', 'prepared_timeout', 'epoch'),
  '/api/transaction/rollback': decision('tombstone'),
  '/api/transaction/status': { query: NAME },
  '/api/transaction/takeover': {
    body: ['run', 'epoch', 'since', 'settled', 'server_id', ...SUBTASK],
  },
  '/api/tso': { query: ['local'], body: ['count'] },
  '/api/xa/commit': xa('onephase'),
  '/api/xa/end': xa('resume'),
  '/api/xa/forget': xa(),
  '/api/xa/load': { query: [...XID, 'txn_id', 'server_id', ...LOAD] },
  '/api/xa/prepare': xa(),
  '/api/xa/recover': { query: ['prefix', 'limit', 'after', 'server_id'] },
  '/api/xa/rollback': xa(),
  '/api/xa/start': xa(...BEGIN),
};

/** The members of parameters that are objects. */
export const NESTED_MEMBERS: Readonly<Record<string, readonly string[]>> = {
  expect: ['rows', 'cells'],
  xid: XID,
};
