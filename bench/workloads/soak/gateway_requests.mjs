/** The largest requests that the gateways admit, on the table `t`, for `stalls.mjs`. */
import { once } from 'node:events';
import { bytes, openSocket } from './harness.mjs';
import { isThriftOk, list, struct, text, thriftCall } from './protocols.mjs';

const times = (length, make) => Array.from({ length }, (_, index) => make(`r${1e6 + index}`));

const mutation = (qualifier) => struct(null, text(`f:${qualifier}`), text('v'));

async function thrift(address, method, ...args) {
  const socket = openSocket(Number(address.split(':')[1]));
  socket.write(thriftCall(method, text('t'), ...args), 'latin1');
  const [reply] = await once(socket, 'data');
  socket.destroy();
  return isThriftOk(reply) ? 'done' : 'refused';
}

async function rest(url, type, body) {
  const request = { method: 'PUT', headers: { 'content-type': type }, body };
  const { ok } = await fetch(`${url}/t/rows`, request);
  return ok ? 'done' : 'refused';
}

/** A row of one cell has up to seven of the 400,000 values of a body. */
const REST_ROWS = 57_000;
const json = (url, value) => {
  const cell = `{"column":"Zjph","timestamp":9223372036854775807,"$":"${btoa(value)}"}`;
  const rows = times(REST_ROWS, (row) => `{"key":"${btoa(row)}","Cell":[${cell}]}`);
  return rest(url, 'application/json', `{"Row":[${rows}]}`);
};
const xmlRow = (row, cells) => `<Row key="${btoa(row)}">${cells}</Row>`;
const xmlCell = (qualifier, value) =>
  `<Cell column="${btoa(`f:${qualifier}`)}">${btoa(value)}</Cell>`;
const xml = (url, rows) => rest(url, 'text/xml', `<CellSet>${rows.join('')}</CellSet>`);
const xmlRows = (url, value) =>
  xml(
    url,
    times(REST_ROWS, (row) => xmlRow(row, xmlCell('a', value))),
  );
const LONG = 'v'.repeat(760);

/** Each takes the server's addresses, and returns 'done' or 'refused'. */
export const GATEWAY_CASES = {
  'Thrift 1: 500,000 rows to put': (at) =>
    thrift(
      at.thrift,
      'mutateRows',
      list(times(500_000, (row) => struct(text(row), list([mutation('a')])))),
    ),
  'Thrift 2: 500,000 rows to put': (at) => {
    const cells = list([struct(text('f'), text('a'), text('v'))]);
    return thrift(
      at.thrift2,
      'putMultiple',
      list(times(500_000, (row) => struct(text(row), cells))),
    );
  },
  'Thrift 1: 1,000,000 rows to get, half of them absent': (at) =>
    thrift(at.thrift, 'getRows', list(times(1e6, text))),
  'Thrift 1: one row of 500,000 cells to put': (at) =>
    thrift(at.thrift, 'mutateRow', text('wide'), list(times(500_000, mutation))),
  'REST: 80,000 rows as protobuf': (at) => {
    const cell = bytes(2, bytes(2, 'f:a'), bytes(4, 'v'));
    const rows = times(80_000, (row) => bytes(1, bytes(1, row), cell));
    return rest(at.rest, 'application/x-protobuf', Buffer.concat(rows));
  },
  'REST: 57,000 rows as JSON': (at) => json(at.rest, 'v'),
  'REST: 57,000 rows as 60 MiB of JSON': (at) => json(at.rest, LONG),
  'REST: 57,000 rows as XML': (at) => xmlRows(at.rest, 'v'),
  'REST: 57,000 rows as 60 MiB of XML': (at) => xmlRows(at.rest, LONG),
  'REST: one row of 99,000 cells as XML': (at) =>
    xml(at.rest, [xmlRow('wide', times(99_000, (qualifier) => xmlCell(qualifier, 'v')).join(''))]),
};
