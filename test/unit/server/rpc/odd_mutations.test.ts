/** Mutations at the edge of what a cell can be. */
import { expect, test } from 'vitest';
import { openEmbedded } from '../../../../src/embedded/index.ts';
import { memoryEnv } from '../../../../src/io/index.ts';
import { CellBlock, ProtoReader, readMutation } from '../../../../src/protocol/hbase/index.ts';
import { contentOf } from '../../../support/transactions.ts';
import {
  DELETE,
  PUT,
  cellBlock,
  fieldsOf,
  filter,
  message,
  mutateRequest,
  nested,
  region,
  valueBytes,
  writeCondition,
  writeMutation,
} from './messages.ts';
import { outcomeOf, served } from './served.ts';

const NO_GROUP = { high: 0, low: 0 };
/** MutationProto.DeleteType. */
const DELETE_FAMILY = 2;

test('a row is not deleted up to a negative time: the log could not be read again', async () => {
  const env = memoryEnv();
  {
    await using at = await served({ store: { env } });
    const request = mutateRequest(at.name, { type: DELETE, row: 'r', ts: 2n ** 64n - 1n });
    expect(await outcomeOf(at.client.call('Mutate', request))).toBe('DoNotRetryIOException');
  }
  await (await openEmbedded('/data', { env })).close();
});

test('the marker of a family has no qualifier, whichever the client names', async () => {
  await using at = await served();
  await at.store.table('t').put('r', { 'f:a': '1', 'f:z': '2', 'g:a': '3' }, { ts: 1 });
  const fields = { type: DELETE, row: 'r', values: { 'f:m': '' }, deleteType: DELETE_FAMILY };
  await at.client.call('Mutate', mutateRequest(at.name, fields));
  expect(await contentOf(at.store)).toEqual(['r g:a=3']);
});

test('tags leave room for the one that the history adds', () => {
  const read = (length: number): unknown => {
    const tags = Buffer.alloc(length, 130);
    tags.writeUInt16BE(length - 2);
    const put = message((w) => {
      writeMutation(w, { type: PUT, row: 'r' });
      nested(w, 3, (column) => {
        column.string(1, 'f');
        nested(column, 2, (cell) => {
          cell.string(2, 'v');
          cell.bytes(5, tags);
        });
      });
    });
    return readMutation(new ProtoReader(put), new CellBlock(null), NO_GROUP);
  };
  expect(() => read(0xffff - 11)).not.toThrow();
  expect(() => read(0xffff - 10)).toThrow('too many tags');
});

test('the cells that are made of the columns of one request are bounded: each repeats its row', () => {
  const remove = message((w) => {
    writeMutation(w, { type: DELETE, row: 'r'.repeat(1000) });
    nested(w, 3, (column) => {
      column.string(1, 'f');
      for (let i = 0; i < 60; i++) column.empty(2);
    });
  });
  const block = new CellBlock(null, 100_000);
  const read = (): unknown => readMutation(new ProtoReader(remove), block, NO_GROUP);
  expect(read).not.toThrow();
  expect(read).toThrow('more than 100000 bytes');
});

test.each([0n, -1n, -(2n ** 40n)])('a cell with a time to live of %i has run out', async (ttl) => {
  await using at = await served();
  const attributes = { _ttl: valueBytes(ttl) };
  const put = { type: PUT, row: 'r', values: { 'f:q': 'v' }, ts: 1000n, attributes };
  await at.client.call('Mutate', mutateRequest(at.name, put));
  expect(await at.store.table('t').get('r')).toBeNull();
});

test('a condition that cannot be read fails its own part of a batch, and no other', async () => {
  await using at = await served();
  const request = message((w) => {
    for (const row of ['a', 'b', 'c']) {
      nested(w, 1, (part) => {
        region(part, at.name);
        const put = { type: PUT, row, cellCount: 1 };
        nested(part, 3, (action) => nested(action, 2, (m) => writeMutation(m, put)));
        if (row !== 'b') return;
        writeCondition(part, 4, { row, filter: filter('OfOurOwn', new Uint8Array(0)) });
      });
    }
  });
  const cells = cellBlock('a/f:q@1=a', 'b/f:q@1=b', 'c/f:q@1=c');
  const parts = fieldsOf((await at.client.call('Multi', request, cells)).message).get(1)!;
  expect(parts.map((part) => fieldsOf(part as Uint8Array).has(2))).toEqual([false, true, false]);
  const rows = await at.store.table('t').scan().nextBatch();
  expect(rows.map((row) => row.text('f:q'))).toEqual(['a', 'c']);
});
