/**
 * Measures how long single large requests hold a server's event loop, in processor time of its
 * main thread: `node bench/workloads/soak/stalls.mjs [PATTERN OF NAMES]`, on Linux, after a build.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { GATEWAY_CASES } from './gateway_requests.mjs';
import { bytes, multi, number, openRpc, putFields, regionField } from './harness.mjs';
import { request, startTarget } from './harness.mjs';

const ROWS = 200_000;
const rowOf = (index) => `r${String(index).padStart(7, '0')}`;
const times = (length, make) => Array.from({ length }, (_, index) => make(index));

let heldMs = 0;
let sampleCount = 0;
const gateways = { thrift: { port: 0 }, thrift2: { port: 0 }, rest: { port: 0 } };
const { client, port, addresses, stop } = await startTarget(
  (sample) => {
    heldMs = Math.max(heldMs, sample.heldMs);
    sampleCount++;
  },
  { server: gateways },
);

async function create(name, batches, operationsOf) {
  await client.admin.createTable({ name, families: ['f'], SPLIT_ENABLED: false });
  const table = client.table(name);
  for (let at = 0; at < batches; at++) await table.batch(operationsOf(at), { throwOnError: true });
  return table;
}

function call(frame) {
  return new Promise((resolve) => {
    const socket = openRpc(port, (isOk) => (socket.destroy(), resolve(isOk ? 'done' : 'refused')));
    socket.write(frame);
  });
}

const rowsOf = (at, make) => times(ROWS / 50, (i) => make(rowOf((at * ROWS) / 50 + i)));
const rows = await create('rows', 50, (at) =>
  rowsOf(at, (put) => ({ put, values: { 'f:a': 'v' } })),
);
const markers = await create('markers', 50, (at) => rowsOf(at, (row) => ({ delete: row })));
const wide = await create('wide', 50, (at) => {
  const values = Object.fromEntries(rowsOf(at, (name) => [`f:${name}`, 'v']));
  return [{ put: 'row', values, options: { ts: 1 + (at === 49 ? 1 : 0) } }];
});
const large = await create('large', 8, (at) => [
  { put: rowOf(at), values: { 'f:a': 'ab'.repeat(500_000) } },
]);
await create('t', 0);
const [{ name: region }] = await client.regions('rows');
const scan = (table, filter) => table.scan({ filter }).toArray();
const valueIs = (value) => ({
  type: 'ValueFilter',
  operator: 'EQUAL',
  comparator: { type: 'BinaryComparator', value },
});
const anyOf = (count) => ({
  type: 'FilterList',
  operator: 'MUST_PASS_ONE',
  filters: times(count, (i) => valueIs(`x${i}`)),
});
const ranges = times(20_000, (i) => ({ start: `${rowOf(i)}a`, stop: `${rowOf(i)}b` }));
const rowCount = bytes(
  2,
  bytes(1, ''),
  bytes(2, 'hbase.pb.AggregateService'),
  bytes(3, 'GetRowNum'),
  bytes(4, bytes(1, 'org.apache.hadoop.hbase.client.coprocessor.LongColumnInterpreter'), bytes(2)),
);

const CASES = {
  'scan of 200,000 rows that matches none': () => scan(rows, valueIs('x')),
  'scan that matches the first row only': () =>
    scan(rows, `RowFilter(=,'binary:${rowOf(0)}') OR ValueFilter(=,'binary:x')`),
  'the same in a transaction': () =>
    client.transact((tx) => tx.table('rows').scan({ filter: valueIs('x') })),
  'scan over 200,000 delete markers': () => markers.scan().toArray(),
  'count of 200,000 rows': () => rows.count(),
  'aggregate over 200,000 rows': () => call(request('ExecService', regionField(region), rowCount)),
  'list of 2,000 filters over 5,000 rows': () =>
    rows.scan({ filter: anyOf(2000), stop: rowOf(5000) }).toArray(),
  'filter of 20,000 row ranges': () => scan(rows, { type: 'MultiRowRangeFilter', ranges }),
  'get of a row of 200,000 cells': () => wide.get('row'),
  'DependentColumnFilter on that row': () =>
    scan(wide, `DependentColumnFilter('f','${rowOf(ROWS - 1)}')`),
  'substring search in cells of 1 MB': () => scan(large, "ValueFilter(=,'substring:abababz')"),
  'linear regular expression on cells of 1 MB': () =>
    scan(large, "ValueFilter(=,'regexstring:a.*z')"),
  'backtracking regular expression on them': () =>
    scan(large, "ValueFilter(=,'regexstring:(a|b)*\\1z')"),
  'one that runs until it is refused': () =>
    scan(large, "ValueFilter(=,'regexstring:(a|b)*\\1(?=z)')"),
  'Multi of 100,000 gets': () =>
    call(
      multi(
        region,
        times(100_000, (i) => bytes(3, bytes(1, rowOf(i)))),
      ),
    ),
  'Multi of 100,000 puts': () =>
    call(
      multi(
        region,
        times(100_000, (i) => bytes(2, putFields(rowOf(i), 'w'))),
      ),
    ),
  'getMany of 100,000 rows': () => rows.getMany(times(100_000, rowOf)),
  'batch of 100,000 puts': () =>
    rows.batch(times(100_000, (i) => ({ put: rowOf(i), values: { 'f:a': 'w' } }))),
  'a large page of a scan': () =>
    call(request('Scan', regionField(region), bytes(2), number(4, ROWS))),
  ...GATEWAY_CASES,
};

async function awaitSamples() {
  for (const until = sampleCount + 2; sampleCount < until;) await sleep(50);
}

try {
  for (const [name, run] of Object.entries(CASES)) {
    if (!new RegExp(process.argv[2] ?? '').test(name)) continue;
    await awaitSamples();
    heldMs = 0;
    const outcome = await Promise.resolve(addresses)
      .then(run)
      .then(
        (result) => (result === 'refused' ? ', refused' : ''),
        (error) => `, refused: ${error.message.slice(0, 80)}`,
      );
    await awaitSamples();
    console.log(`${heldMs.toFixed(0).padStart(6)} ms  ${name}${outcome}`);
  }
} finally {
  await stop();
}
process.exit();
