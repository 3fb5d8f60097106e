/** Scans as clients open them that are not HBase's Java client of today. The answers are those of Apache HBase 2.6.3. */
import { expect, test } from 'vitest';
import { cellTexts, nextScan, openScan, scanAnswer } from './messages.ts';
import { outcomeOf, served } from './served.ts';
import type { Served } from './served.ts';

async function servedWithRows(): Promise<Served> {
  const at = await served();
  for (const row of ['a', 'b', 'c']) await at.store.table('t').put(row, { 'f:q': '' });
  return at;
}

const rowsOf = (cells: Uint8Array): string =>
  cellTexts(cells)
    .map((cell) => cell[0])
    .join('');

test('a scan from a row to the same is a get, unless it says that its stop row is left out', async () => {
  await using at = await servedWithRows();
  const scans = [
    { start: 'b', stop: 'b' },
    { start: 'b', stop: 'b', reversed: true },
    { start: 'b', stop: 'b', includeStop: false },
    { start: 'b', stop: 'b', includeStart: false },
    { start: 'a', stop: 'b' },
    { start: '', stop: '' },
  ];
  const answers = scans.map((scan) => at.client.call('Scan', openScan(at.name, scan, { rows: 9 })));
  const rows = (await Promise.all(answers)).map(({ cells }) => rowsOf(cells));
  expect(rows).toEqual(['b', 'b', '', '', 'a', 'abc']);
});

test('an open request with next_call_seq counts as the first call', async () => {
  await using at = await servedWithRows();
  const open = (nextCallSeq: number) =>
    at.client.call('Scan', openScan(at.name, {}, { rows: 1, nextCallSeq }));
  const { id } = scanAnswer((await open(0)).message);
  const next = (nextCallSeq: number) =>
    at.client.call('Scan', nextScan(id, { rows: 1, nextCallSeq }));
  expect(await outcomeOf(next(0))).toBe('OutOfOrderScannerNextException');
  expect(rowsOf((await next(1)).cells)).toBe('b');
  expect(await outcomeOf(open(5))).toBe('OutOfOrderScannerNextException');
});
