/**
 * Measures how long the largest requests that the gateways admit hold the event loop, in processor
 * time of the server's main thread: `node bench/gateway/stalls.mjs [PATTERN]`, on Linux, after a build.
 */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { bytes, openSocket, startTarget } from '../soak/harness.mjs';
import { isThriftOk, list, struct, text, thriftCall } from '../soak/protocols.mjs';

let heldMs = 0;
const gateways = { thrift: { port: 0 }, thrift2: { port: 0 }, rest: { port: 0 } };
const { client, addresses, stop } = await startTarget(
  (sample) => (heldMs = Math.max(heldMs, sample.heldMs)),
  { server: gateways },
);
await client.admin.createTable({ name: 't', families: ['f'], SPLIT_ENABLED: false });

const times = (length, make) => Array.from({ length }, (_, index) => make(`r${1e6 + index}`));

const mutation = (qualifier) => struct(null, text(`f:${qualifier}`), text('v'));

async function thrift(service, method, ...args) {
  const socket = openSocket(Number(addresses[service].split(':')[1]));
  socket.write(thriftCall(method, text('t'), ...args), 'latin1');
  const [reply] = await once(socket, 'data');
  socket.destroy();
  return isThriftOk(reply) ? 'done' : 'refused';
}

async function rest(type, body) {
  const request = { method: 'PUT', headers: { 'content-type': type }, body };
  const { ok } = await fetch(`${addresses.rest}/t/rows`, request);
  return ok ? 'done' : 'refused';
}

/** A row of one cell has up to seven of the 400,000 values of a body. */
const REST_ROWS = 57_000;
const json = (value) => {
  const cell = `{"column":"Zjph","timestamp":9223372036854775807,"$":"${btoa(value)}"}`;
  const rows = times(REST_ROWS, (row) => `{"key":"${btoa(row)}","Cell":[${cell}]}`);
  return rest('application/json', `{"Row":[${rows}]}`);
};
const xmlRow = (row, cells) => `<Row key="${btoa(row)}">${cells}</Row>`;
const xmlCell = (qualifier, value) =>
  `<Cell column="${btoa(`f:${qualifier}`)}">${btoa(value)}</Cell>`;
const xml = (rows) => rest('text/xml', `<CellSet>${rows.join('')}</CellSet>`);
const xmlRows = (value) => xml(times(REST_ROWS, (row) => xmlRow(row, xmlCell('a', value))));
const LONG = 'v'.repeat(760);

const CASES = {
  'Thrift 1: 500,000 rows to put': () =>
    thrift(
      'thrift',
      'mutateRows',
      list(times(500_000, (row) => struct(text(row), list([mutation('a')])))),
    ),
  'Thrift 2: 500,000 rows to put': () => {
    const cells = list([struct(text('f'), text('a'), text('v'))]);
    return thrift(
      'thrift2',
      'putMultiple',
      list(times(500_000, (row) => struct(text(row), cells))),
    );
  },
  'Thrift 1: 1,000,000 rows to get, half of them absent': () =>
    thrift('thrift', 'getRows', list(times(1e6, text))),
  'Thrift 1: one row of 500,000 cells to put': () =>
    thrift('thrift', 'mutateRow', text('wide'), list(times(500_000, mutation))),
  'REST: 80,000 rows as protobuf': () => {
    const cell = bytes(2, bytes(2, 'f:a'), bytes(4, 'v'));
    const rows = times(80_000, (row) => bytes(1, bytes(1, row), cell));
    return rest('application/x-protobuf', Buffer.concat(rows));
  },
  'REST: 57,000 rows as JSON': () => json('v'),
  'REST: 57,000 rows as 60 MiB of JSON': () => json(LONG),
  'REST: 57,000 rows as XML': () => xmlRows('v'),
  'REST: 57,000 rows as 60 MiB of XML': () => xmlRows(LONG),
  'REST: one row of 99,000 cells as XML': () =>
    xml([xmlRow('wide', times(99_000, (qualifier) => xmlCell(qualifier, 'v')).join(''))]),
};

try {
  for (const [name, run] of Object.entries(CASES)) {
    if (!new RegExp(process.argv[2] ?? '').test(name)) continue;
    heldMs = 0;
    const outcome = await run();
    await sleep(600);
    console.log(`${heldMs.toFixed(0).padStart(5)} ms  ${name}: ${outcome}`);
  }
} finally {
  await stop();
}
process.exit();
