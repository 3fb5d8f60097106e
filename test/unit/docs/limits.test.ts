/** The table of `docs/reference.md` has the code's numbers, and every limit of a listener. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { settingsOf } from '../../../src/core/engine/options.ts';
import { GATEWAY_LIMITS } from '../../../src/server/gateway/limits.ts';
import { HTTP_LIMITS } from '../../../src/server/http/limits.ts';
import { RPC_LIMITS } from '../../../src/server/rpc/limits.ts';
import { TRANSACTION_KNOB_DEFAULTS } from '../../../src/core/two_phase/knobs.ts';

/** The constant of each limit that has no setting, as `file#name`. */
const CONSTANTS: Readonly<Record<string, string>> = {
  'Writes to one table that wait for memory or the WAL while they hold row locks':
    'core/engine/write/table_queue.ts#RUNNING_MAX',
  'Block cache: an eighth of the memory, at most': 'core/engine/options.ts#CACHE_BYTES_MAX',
  'Row key, bytes': 'base/cell/key_value.ts#ROW_LENGTH_MAX',
  Cell: 'base/model/descriptors/family_settings.ts#MAX_CELL_SIZE_DEFAULT',
  'Row that is read whole': 'storage/region/scan/cell_batch.ts#ROW_BYTES_MAX',
  'Regions of a new table': 'base/model/descriptors/splits.ts#REGIONS_MAX',
  Nonces: 'core/engine/commit/nonce_table.ts#keptCount',
  'Age of a nonce': 'core/engine/commit/nonces.ts#NONCE_KEPT_MS',
  'Lease of an unnamed snapshot, or of the history that a scanner needs':
    'core/engine/state/pins.ts#LEASE_MS',
  'Files open for reading': 'io/real/descriptor_limit.ts#files',
  'Error message, characters': 'io/errors.ts#MESSAGE_LENGTH_MAX',
  'Flushed memstores that open scanners hold': 'core/engine/read/open_scans.ts#SUSPEND_SHARE',
  'Scanners that keep their cursors': 'core/engine/read/open_scans.ts#SCANS_ACTIVE_MAX',
  'Scanners idle inside a row': 'core/engine/read/open_scans.ts#SCANS_IN_ROW_MAX',
  'Groups of one `aggregate`': 'records/types/groups.ts#GROUPS_BYTES_MAX',
  'Names in one option of `aggregate`': 'base/model/fold_spec.ts#LIST_LENGTH_MAX',
  'Depth of nested filters': 'base/filter/build.ts#DEPTH_MAX',
  'Items in the lists of a filter over RPC': 'protocol/hbase/filter_message.ts#ITEMS_MAX',
  'Instructions of a regular expression': 'base/filter/regex/compiler.ts#PROGRAM_LENGTH_MAX',
  "Steps of a filter's regular expressions on one cell":
    'base/filter/regex/limits.ts#REGEX_STEPS_MAX',
  'Further steps of each expression for each character':
    'base/filter/regex/limits.ts#REGEX_STEPS_PER_CHARACTER',
  'Steps for each character with lookarounds or back references':
    'base/filter/regex/backtracker.ts#STEPS_PER_CHARACTER_MAX',
  'Backtracking stack, entries of 8 bytes': 'base/filter/regex/limits.ts#REGEX_STACK_MAX',
  'Reads and writes of all running `transact` calls':
    'core/engine/transact/memory.ts#TRANSACT_BYTES_MIN',
  'Attempts of a `transact` call': 'base/calls/transact_options.ts#ATTEMPTS_MAX',
  'The turn of a transaction that has conflicted': 'core/engine/commit/turns.ts#TURN_LEASE_MS_MAX',
  'One snapshot transaction': 'core/two_phase/incoming_load.ts#SNAPSHOT_BYTES_MAX',
  'Loads of one transaction': 'core/two_phase/incoming_load.ts#LOADS_MAX',
  'All small and snapshot transactions in memory':
    'core/two_phase/incoming_load.ts#RESIDENT_BYTES_MIN',
  'Rows that a `MIN_DELTA` change feed holds': 'core/feed/min_delta.ts#HELD_BYTES_MAX',
  'A line of a file': 'base/text/encoding.ts#LINE_LENGTH_MAX',
  'A record with line ends in quotes': 'base/text/records.ts#RECORD_LENGTH_MAX',
  'Standard input or a pipe that is checked first': 'cli/load/source.ts#KEPT_BYTES_MAX',
  'Records among which the header is looked for': 'cli/load/header_row.ts#PREAMBLE_MAX',
  'Request memory of all protocols together':
    'server/memory/request_memory.ts#REQUEST_MEMORY_BYTES',
  'Actions of one batch': 'server/rpc/client_service/batch_room.ts#ACTIONS_MAX',
  'Actions of a batch in one iteration of the event loop': 'server/rpc/slices.ts#ACTIONS_PER_SLICE',
  'Large and pipelined requests in one iteration of the event loop':
    'server/rpc/budget.ts#ITERATION_MS',
  'Rows of one `getMany`': 'server/cellar/get_many.ts#GET_MANY_BYTES_MAX',
  'RPC scanners that keep a page buffer and cursors between calls':
    'server/rpc/client_service/scanners.ts#WARM_SCANNERS_MAX',
  'Least time for which an idle scanner keeps its buffer and cursors':
    'server/memory/lease_table.ts#SWEEP_MS',
  'Finished procedures': 'server/master/procedures.ts#KEPT_MAX',
  'Table, region and namespace locks': 'server/master/locks.ts#LOCKS_MAX',
  'Body of a put or delete': 'server/http/routes.ts#WRITE_BYTES_MAX',
  'All JSON bodies that are arriving or unanswered': 'server/http/api/body.ts#BODIES_BYTES_MAX',
  'Buffers of all loads': 'server/http/api/load_bodies.ts#HELD_BYTES_MAX',
  'Operation labels of the metrics, for each protocol':
    'server/metrics/request_log.ts#OPERATIONS_MAX',
  'Slow requests that are kept': 'server/metrics/request_log.ts#SLOW_REQUESTS_MAX',
  'ZooKeeper connections': 'server/zookeeper/zookeeper_server.ts#CONNECTIONS_MAX',
  'One packet': 'server/zookeeper/zookeeper_session.ts#PACKET_BYTES_MAX',
  'Partial packets of all connections': 'server/zookeeper/zookeeper_server.ts#INPUT_BYTES_MAX',
  'Connections that have sent nothing': 'server/net/listener.ts#SILENT_MAX',
  'TLS handshakes of a listener': 'server/net/listener.ts#HANDSHAKES_MAX',
  'Elements in one Thrift request': 'server/gateway/thrift/transports.ts#REQUEST_ITEMS_MAX',
  'Requests above 64 KiB that are decoded or running':
    'server/gateway/run_queue.ts#RUNNING_BYTES_MAX',
  'Rows and cells of a Thrift batch in one iteration of the event loop':
    'server/gateway/thrift/operations.ts#PART_ITEMS_MAX',
  'Values in one REST body': 'server/gateway/rest/formats/messages.ts#VALUES_MAX',
};

const UNITS: Readonly<Record<string, number>> = {
  KiB: 2 ** 10,
  MiB: 2 ** 20,
  GiB: 2 ** 30,
  ms: 1,
  s: 1000,
  min: 60_000,
};

const read = (file: string): string =>
  readFileSync(new URL(`../../../${file}`, import.meta.url), 'utf8');
const prefixed = (prefix: string, limits: object): [string, unknown][] =>
  Object.entries(limits).map(([name, value]) => [prefix + name, value]);

const LISTENER_LIMITS = [
  ...prefixed('rpc.limits.', RPC_LIMITS),
  ...prefixed('http.limits.', HTTP_LIMITS),
  ...prefixed('GATEWAY.limits.', GATEWAY_LIMITS),
];
const SETTINGS = new Map([
  ...LISTENER_LIMITS,
  ...prefixed('', { ...settingsOf({}), ...TRANSACTION_KNOB_DEFAULTS }),
]);

const ROWS = read('docs/reference.md')
  .match(/^\| Limit [^]*?\n\n/m)![0]
  .trim()
  .split('\n')
  .slice(2)
  .map((line) => line.split('|').map((cell) => cell.trim()))
  .map(([, limit = '', stated = '', setting = '']) => ({ limit, stated, setting }))
  .filter(({ limit }) => !limit.startsWith('**'));

/** Returns the value of a product or quotient of numbers. */
function evaluate(expression: string): number {
  const [dividend = '', divisor = '1'] = expression.replaceAll(/[_,]/g, '').split('/');
  return (
    dividend.split('*').reduce((product, factor) => product * Number(factor), 1) / Number(divisor)
  );
}

function constantAt(place: string): number {
  const [file, name] = place.split('#');
  const definition = new RegExp(`\\b${name}(?:(?:: number)? =|:) (\\d[\\d_ */]*)`);
  const source = read(`src/${file}`).replaceAll('* MEBIBYTE', '* 1024 * 1024');
  return evaluate(definition.exec(source)?.[1] ?? 'missing');
}

test('every default in the table is the one in the code', () => {
  const wrong = ROWS.filter(({ limit, stated, setting }) => {
    const [amount = '', unit = ''] = stated.split(' ');
    const place = CONSTANTS[limit];
    const actual =
      place === undefined ? SETTINGS.get(setting.replaceAll('`', '')) : constantAt(place);
    return evaluate(amount) * (UNITS[unit] ?? 1) !== actual;
  });
  expect(wrong).toEqual([]);
});

test('the table has every limit of the listeners, and every constant above', () => {
  const named = new Set(ROWS.flatMap(({ limit, setting }) => [limit, setting.replaceAll('`', '')]));
  const wanted = [...LISTENER_LIMITS.map(([name]) => name), ...Object.keys(CONSTANTS)];
  expect(wanted.filter((name) => !named.has(name))).toEqual([]);
});
