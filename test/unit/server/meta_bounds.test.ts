/** In the order of hbase:meta what follows a row at once is not the row and a byte 0: between those lie all regions of a table. */
import { expect, test } from 'vitest';
import { cellTexts, getRequest, openScan } from './rpc/messages.ts';
import type { ScanFields } from './rpc/messages.ts';
import { served } from './rpc/served.ts';

const META = Buffer.from('hbase:meta,,1');

test('a get of a table’s row has nothing of its regions', async () => {
  await using at = await served();
  const { cells } = await at.client.call('Get', getRequest(META, { row: 't', columns: ['info'] }));
  expect(cellTexts(cells)).toEqual([]);
});

test.each<[ScanFields, string[]]>([
  [{ start: 't', includeStart: false }, ['t,,']],
  [{ start: 't', stop: 't', includeStop: true }, ['t']],
  [{ start: 't', stop: 't\0' }, ['t', 't,,']],
  [{ start: 't', stop: 's', reversed: true }, ['t']],
  [{ start: 't,row,:', stop: 't', reversed: true }, ['t,,']], // As gohbase looks for a region.
])('a scan of %j', async (fields, want) => {
  await using at = await served();
  const scan = { ...fields, columns: ['table:state', 'info:state'] };
  const { cells } = await at.client.call('Scan', openScan(META, scan, { rows: 10 }));
  expect(cellTexts(cells).map((cell) => /^[t,]*/.exec(cell)![0])).toEqual(want);
});
