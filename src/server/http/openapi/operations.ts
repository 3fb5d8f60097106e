/** What each route does, who may call it and what it returns. */
import { CONSOLE_FILES } from '../console.ts';

export interface Operation {
  readonly summary: string;
  /** A schema of responses.ts, or a content type. */
  readonly returns: string;
  /** On a server that has users. */
  readonly access: 'anyone' | 'user' | 'admin';
  readonly required?: readonly string[];
  /** Content types of a body that is not a JSON object of parameters. */
  readonly takes?: readonly string[];
}

type Operations = Readonly<Record<string, Operation>>;

const LINES = 'application/x-ndjson';
const BYTES = 'application/octet-stream';
const LOAD = { takes: [LINES, BYTES] };

const by =
  (access: Operation['access']) =>
  (summary: string, returns: string, more: Partial<Operation> = {}): Operation => ({
    summary,
    returns,
    access,
    ...more,
  });
const anyone = by('anyone');
const user = by('user');
const admin = by('admin');

/** Returns the operations by `METHOD /path`. A PUT that is not listed is an alias of the POST. */
export function operations(): Operations {
  return { ...serverOperations(), ...tableOperations(), ...transactionOperations() };
}

function serverOperations(): Operations {
  const files = Object.entries(CONSOLE_FILES).map(([name, type]): [string, Operation] => [
    `GET /console/${name}`,
    anyone('A file of the web console', type),
  ]);
  return {
    'GET /': anyone('The web console', 'text/html'),
    ...Object.fromEntries(files),
    'GET /health': anyone('200 if ok or degraded; 503 while writes are refused for good', 'Health'),
    'GET /metrics': anyone("Metrics in Prometheus' text format", 'text/plain'),
    'GET /advertise': anyone('The address that is advertised to clients', 'Address'),
    'PUT /advertise': admin('Set the advertised address', 'Address', { required: ['address'] }),
    'GET /api/openapi.json': anyone('This document', 'Object'),
    'GET /api/status': user('Health, memory, counters, latency and slow requests', 'Status'),
    'GET /api/config': admin('List the settings', 'Settings'),
    'POST /api/config': admin('Change a setting', 'Ok', { required: ['name', 'value'] }),
    'GET /api/tso': admin("The oracle's state", 'Oracle'),
    'POST /api/tso': admin('Allocate TSOs', 'Oracle'),
    'GET /api/changes': user('The change feed', LINES),
    'GET /api/pins': user('List the leased pins', 'Pins'),
    'POST /api/pins': user('Keep the current TSO readable for a lease', 'Pin'),
    'POST /api/pins/renew': user("Start a pin's lease again", 'Pin', { required: ['pin'] }),
    'POST /api/pins/release': user('Release a pin', 'Ok', { required: ['pin'] }),
    'POST /api/admin/tasks': admin('Run a backup, restore, export, import, fork or read', LINES, {
      required: ['task'],
    }),
    'POST /api/admin/fixture': admin("Name the store's current content", 'Ok'),
    'POST /api/admin/reset': admin('Return to a fixture, or empty the store', 'Ok'),
  };
}

function tableOperations(): Operations {
  return {
    'GET /api/tables': user('List the tables', 'Tables'),
    'GET /api/tables/:table': user('Describe a table', 'Table'),
    'POST /api/tables/:table/create': admin('Create a table', 'Ok', { required: ['families'] }),
    'POST /api/tables/:table/types': admin('Set column types', 'Ok', { required: ['types'] }),
    'GET /api/tables/:table/regions': user('List the regions in key order', 'Regions'),
    'GET /api/tables/:table/files': user('List the store files', 'Files'),
    'GET /api/tables/:table/history': user('How far back the table can be read', 'History'),
    'GET /api/tables/:table/rows': user('Scan one page of rows', 'Rows'),
    'GET /api/tables/:table/row': user('Get a row; an absent one has no cells', 'Row', {
      required: ['row'],
    }),
    'GET /api/tables/:table/explain': user('Explain a scan, or with row a get', 'Explanation'),
    'POST /api/tables/:table/cells': user('Scan one page of rows as a cell block', BYTES),
    'POST /api/tables/:table/changes': user('Follow the rows as cell blocks', BYTES, {
      required: ['after_tso'],
    }),
    'POST /api/tables/:table/put': admin('Put cells', 'Commit', { required: ['row', 'cells'] }),
    'POST /api/tables/:table/delete': admin('Delete a row, families or columns', 'Commit', {
      required: ['row'],
    }),
  };
}

function transactionOperations(): Operations {
  return {
    'POST /api/transaction/begin': user('Begin a transaction', 'Transaction'),
    'POST /api/transaction/load': user('Load puts and deletes', 'Load', LOAD),
    'POST /api/transaction/prepare': user('Make the loads durable, not visible', 'Transaction'),
    'POST /api/transaction/commit': user('Commit', 'Transaction'),
    'POST /api/transaction/rollback': user('Roll back', 'Transaction'),
    'POST /api/transaction/fence': user("Raise a producer's epoch", 'Fence'),
    'POST /api/transaction/check': user('Ask whether a stream job may start', 'Run'),
    'POST /api/transaction/join': user("Start a subtask of a stream job's sink", 'Run'),
    'POST /api/transaction/takeover': user(
      'Fence the earlier job and roll back its transactions',
      'Run',
    ),
    'GET /api/transaction/status': user('The state of a transaction', 'Transaction'),
    'GET /api/transaction/list': user('List transactions by id', 'Transactions'),
    'GET /api/transaction/get': user('Read a row in a snapshot transaction', 'Cells', {
      required: ['table', 'row'],
    }),
    'POST /api/xa/start': user('Start an XA branch', 'Xa'),
    'POST /api/xa/load': user('Load puts and deletes into a branch', 'Load', LOAD),
    'POST /api/xa/end': user('End the loads of a branch', 'Xa'),
    'POST /api/xa/prepare': user('Prepare a branch', 'Xa'),
    'POST /api/xa/commit': user('Commit a branch', 'Xa'),
    'POST /api/xa/rollback': user('Roll back a branch', 'Xa'),
    'POST /api/xa/forget': user('Forget a completed branch', 'Xa'),
    'GET /api/xa/recover': user('List prepared and heuristically completed branches', 'Xa'),
  };
}
