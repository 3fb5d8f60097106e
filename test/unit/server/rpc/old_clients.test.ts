/** Requests as Java clients 1.4 to 2.2 serialize them, with the responses of Apache HBase 2.6.3. */
import { expect, test } from 'vitest';
import { Fields } from '../../../../src/protocol/hbase/index.ts';
import { PUT, cellTexts, filter, message, nested, openScan, region } from './messages.ts';
import { writeCondition, writeMutation } from './messages.ts';
import { served } from './served.ts';

test('a condition on the MultiRequest itself: actions are answered by index alone', async () => {
  await using server = await served();
  const request = message((w) => {
    nested(w, 1, (actions) => {
      region(actions, server.name);
      actions.bool(2, true);
      for (const column of ['f:a', 'f:b']) {
        const put = { type: PUT, row: 'r', values: { [column]: 'v' } };
        nested(actions, 3, (action) => nested(action, 2, (inner) => writeMutation(inner, put)));
      }
    });
    writeCondition(w, 3, { row: 'r', column: 'f:a' });
  });
  for (const processed of [true, false]) {
    const response = new Fields((await server.client.call('Multi', request)).message);
    const actions = response.message(1).allBytes(1);
    expect(actions.map((action) => Buffer.from(action).toString('hex'))).toEqual(['0800', '0801']);
    expect(response.bool(2, !processed)).toBe(processed);
  }
});

test.each([
  { coding: 'version 2', mask: [2, 0xff], rows: ['a1', 'b1'] },
  { coding: 'version 2, all wildcards', mask: [2, 2], rows: ['a1', 'a2', 'b1'] },
  { coding: 'version 1', mask: [0, 0xff], rows: ['a1', 'b1'] },
  { coding: "the user's 0 and 1", mask: [1, 0], rows: ['a1', 'b1'] },
])('a FuzzyRowFilter without is_mask_v2, coded in $coding', async ({ mask, rows }) => {
  await using server = await served();
  for (const row of ['a1', 'a2', 'b1']) await server.store.table('t').put(row, { 'f:q': '' });
  const keys = message((w) =>
    nested(w, 1, (pair) => {
      pair.bytes(1, Buffer.from('\x001'));
      pair.bytes(2, Uint8Array.from(mask));
    }),
  );
  const scan = openScan(server.name, { filter: filter('FuzzyRowFilter', keys) }, { rows: 10 });
  const { cells } = await server.client.call('Scan', scan);
  expect(cellTexts(cells).map((text) => text.split('/')[0])).toEqual(rows);
});
