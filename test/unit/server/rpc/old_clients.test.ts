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

// The Java clients 3.0 send the user's 0 and 1.
test.each([
  { coding: 'version 2', keys: { '\x001': [2, 0xff] }, rows: ['a1', 'b1'] },
  { coding: 'version 2, all wildcards', keys: { '\0\0': [2, 2] }, rows: ['a1', 'a2', 'b1'] },
  { coding: 'version 1', keys: { '\x001': [0, 0xff] }, rows: ['a1', 'b1'] },
  {
    coding: 'version 1, one key all wildcards',
    keys: { '\0\0': [0, 0], 'b\0': [0xff, 0] },
    rows: ['a1', 'a2', 'b1'],
  },
  { coding: 'either version, no wildcard', keys: { a2: [0xff, 0xff] }, rows: ['a2'] },
  { coding: '0 and 1', keys: { '\x001': [1, 0] }, rows: ['a1', 'b1'] },
  { coding: '0 and 1, no wildcard', keys: { a2: [0, 0] }, rows: ['a2'] },
  { coding: '0 and 1, a key of zeros', keys: { '\0\0': [0, 0] }, rows: [] },
  { coding: '0 and 1, both kinds', keys: { a2: [0, 0], 'b\0': [0, 1] }, rows: ['a2', 'b1'] },
])('a FuzzyRowFilter without is_mask_v2, coded in $coding', async ({ keys, rows }) => {
  await using server = await served();
  for (const row of ['a1', 'a2', 'b1']) await server.store.table('t').put(row, { 'f:q': '' });
  const body = message((w) => {
    for (const [pattern, mask] of Object.entries(keys)) {
      nested(w, 1, (pair) => {
        pair.bytes(1, Buffer.from(pattern));
        pair.bytes(2, Uint8Array.from(mask));
      });
    }
  });
  const scan = openScan(server.name, { filter: filter('FuzzyRowFilter', body) }, { rows: 10 });
  const { cells } = await server.client.call('Scan', scan);
  expect(cellTexts(cells).map((text) => text.split('/')[0])).toEqual(rows);
});
