/** Cell types and the order within a batch. The expected values are those of Apache HBase 2.6.3. */
import { expect, test } from 'vitest';
import { batchOf } from './batches.ts';
import {
  APPEND,
  DELETE,
  INCREMENT,
  PUT,
  cellBlock,
  cellTexts,
  message,
  mutateRequest,
  nested,
  region,
  valueBytes,
  writeGet,
  writeMutation,
} from './messages.ts';
import { outcomeOf, served } from './served.ts';

const LATEST = 2n ** 63n - 1n;
const TYPES = { Put: 4, Delete: 8, DeleteColumn: 12, Maximum: 255 };

/** Returns a cell block of one cell `r/f:q` of this type. */
function typedCell(type, ts, value) {
  const block = cellBlock(`r/f:q@${ts}=${value}`);
  block[block.length - value.length - 1] = TYPES[type];
  return block;
}

async function rawCells({ store }) {
  const [row] = await store.table('t').scan({ raw: true, versions: 9 }).nextBatch();
  return (row?.cells ?? []).map(({ type, ts }) => `${type}@${ts > 1e12 ? 'now' : ts}`);
}

test.each([
  ['a Put with a version marker', PUT, 'Delete', 20n, true, ['Delete@20', 'Put@20']],
  ['a Put with a marker that reads nothing', PUT, 'Delete', LATEST, true, ['Delete@now', 'Put@20']],
  ['a Delete with a put', DELETE, 'Put', 30n, true, ['Put@30', 'Put@20']],
  ['an Append with a marker', APPEND, 'DeleteColumn', LATEST, true, ['Put@now', 'Put@20']],
  [
    'an Append with a marker, no old cell',
    APPEND,
    'DeleteColumn',
    LATEST,
    false,
    ['DeleteColumn@now'],
  ],
])('%s', async (_name, type, cellType, ts, hasOld, wanted) => {
  await using server = await served();
  if (hasOld) await server.store.table('t').put('r', { 'f:q': 'old' }, { ts: 20 });
  const request = mutateRequest(server.name, { type, row: 'r', cellCount: 1 });
  await server.client.call('Mutate', request, typedCell(cellType, ts, 'v'));
  expect(await rawCells(server)).toEqual(wanted);
});

test('a marker among the columns of a Put keeps its type, also with a TTL', async () => {
  await using server = await served();
  const attributes = { _ttl: valueBytes(3_600_000n) };
  const put = { type: PUT, row: 'r', values: { 'f:q': '' }, deleteType: 1, attributes };
  await server.client.call('Mutate', mutateRequest(server.name, put));
  expect(await rawCells(server)).toEqual(['DeleteColumn@now']);
});

test('a type that no stored cell has is refused', async () => {
  await using server = await served();
  const request = mutateRequest(server.name, { type: PUT, row: 'r', cellCount: 1 });
  const answer = server.client.call('Mutate', request, typedCell('Maximum', 1n, 'v'));
  expect(await outcomeOf(answer)).toBe('DoNotRetryIOException');
});

test.each([
  [INCREMENT, 'Put@now'],
  [APPEND, 'Put@now'],
  [PUT, 'Put@1000'],
])("only a Put's cells inherit its timestamp: type %i", async (type, wanted) => {
  await using server = await served();
  const request = message((w) => {
    region(w, server.name);
    nested(w, 2, (mutation) => {
      writeMutation(mutation, { type, row: 'r', values: { 'f:q': 1n } });
      mutation.bigint(4, 1000n);
    });
  });
  await server.client.call('Mutate', request);
  expect(await rawCells(server)).toEqual([wanted]);
});

const ACTIONS = {
  put: { type: PUT, row: 'r', values: { 'f:q': 'new' } },
  delete: { type: DELETE, row: 'r' },
  append: {
    type: APPEND,
    row: 'r',
    values: { 'f:q': '+' },
    attributes: { _rr_: Uint8Array.of(0) },
  },
};
const ORDERS = [
  ['put get', ['old'], 'new'],
  ['delete get', ['old'], undefined],
  ['get put get', ['old', 'old'], 'new'],
  ['append get', ['old+'], 'old+'],
  ['get append', ['old'], 'old+'],
  ['put get append get', ['old', 'new+'], 'new+'],
  ['append get append get', ['old+', 'old++'], 'old++'],
];

// With SKIP_WAL a write is visible at once, with FSYNC_WAL only after a wait.
test.each(['SKIP_WAL', 'FSYNC_WAL'].flatMap((one) => ORDERS.map((order) => [one, ...order])))(
  'with %s the gets of "%s" return %j',
  async (durability, actions, wanted, left) => {
    await using server = await served({ store: { durability } });
    await server.store.table('t').put('r', { 'f:q': 'old' }, { ts: 1 });
    const request = batchOf(server.name, (w) => {
      for (const [index, name] of actions.split(' ').entries()) {
        nested(w, 3, (action) => {
          action.uint32(1, index);
          if (name === 'get') nested(action, 3, (get) => writeGet(get, { row: 'r' }));
          else nested(action, 2, (mutation) => writeMutation(mutation, ACTIONS[name]));
        });
      }
    });
    const { cells } = await server.client.call('Multi', request);
    expect(cellTexts(cells).map((cell) => cell.split('=')[1])).toEqual(wanted);
    expect((await server.store.table('t').get('r'))?.text('f:q')).toBe(left);
  },
);
