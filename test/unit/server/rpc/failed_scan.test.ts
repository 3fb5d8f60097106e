/** A scanner that has failed must not pass for one that has come to its end (HBASE-28595). */
import { expect, test } from 'vitest';
import { nextScan, openScan, scanAnswer } from './messages.ts';
import { outcomeOf, served } from './served.ts';

test('a client without next_call_seq that calls again gets no false end of the scan', async () => {
  await using at = await served();
  for (const row of ['a', 'b', 'c']) await at.store.table('t').put(row, { 'f:q': '' });
  const opened = await at.client.call('Scan', openScan(at.name, {}, { rows: 1 }));
  const next = nextScan(scanAnswer(opened.message).id, { rows: 1 });
  await at.store.admin.split('t', 'c');
  expect(await outcomeOf(at.client.call('Scan', next))).toBe('NotServingRegionException');
  expect(await outcomeOf(at.client.call('Scan', next))).toBe('UnknownScannerException');
});
