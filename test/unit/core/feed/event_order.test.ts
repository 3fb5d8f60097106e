/** Positions of row events within their commit, in Debezium's and Doris's terms. */
import { expect, test } from 'vitest';
import { FeedFormatter } from '../../../../src/core/feed/index.ts';

const TSO = 468412345646579753n;
const TABLES = new Map(['a', 'b'].map((name) => [name, { families: ['f'], hasBefore: true }]));

function cellOf(place) {
  const [table, row] = place.split('/');
  const text = (value) => Buffer.from(value);
  const column = { family: 'f', qualifier: text('q'), type: 'Put', ts: 1n, ttl: null };
  return { table, row: text(row), value: text('v'), ...column };
}

function commit(tso, places, more = {}) {
  const head = { kind: 'commit', tso, seq: 0, label: null, txnId: null, tables: TABLES };
  return { ...head, cells: places.map(cellOf), before: null, isLast: true, ...more };
}

function linesOf(format, mode, changes) {
  const options = { format, mode, encoding: 'utf8', heartbeats: false, serverId: 'me' };
  const formatter = new FeedFormatter(options);
  return [...changes, { kind: 'watermark', tso: TSO + 2n }]
    .flatMap((change) => formatter.lines(change))
    .map((line) => JSON.parse(line));
}

const orders = (lines) =>
  lines.map(({ transaction: t }) => [t.total_order, t.data_collection_order, t.event_count]);

test.each(['DETAIL', 'MIN_DELTA'])('debezium, %s: orders count per commit and table', (mode) => {
  const changes = [commit(TSO, ['a/1', 'b/1', 'a/2']), commit(TSO + 1n, ['b/2'])];
  expect(orders(linesOf('debezium', mode, changes))).toEqual([
    [1, 1, 3],
    [2, 1, 3],
    [3, 2, 3],
    [1, 1, 1],
  ]);
});

test('debezium: orders continue across the pieces of a large commit', () => {
  const pieces = [commit(TSO, ['a/1'], { isLast: false }), commit(TSO, ['a/2', 'b/1'], { seq: 1 })];
  expect(orders(linesOf('debezium', 'DETAIL', pieces))).toEqual([
    [1, 1, null],
    [2, 2, 3],
    [3, 1, 3],
  ]);
});

test('doris: both lines of an update share an LSN, which counts within the commit', () => {
  const changes = [
    commit(TSO, ['a/1', 'a/2'], { before: [cellOf('a/2')] }),
    commit(TSO + 1n, ['a/3']),
  ];
  const lines = linesOf('doris', 'DETAIL', changes);
  expect(
    lines.map((l) => [l.__DORIS_BINLOG_OP__, l.__DORIS_BINLOG_TSO__, l.__DORIS_BINLOG_LSN__]),
  ).toEqual([
    [0, `${TSO}`, 0],
    [2, `${TSO}`, 1],
    [3, `${TSO}`, 1],
    [0, `${TSO + 1n}`, 0],
  ]);
  expect(lines[1]).toMatchObject({ _TSO__: `${TSO}`, _LSN__: `${TSO}-1` });
});
