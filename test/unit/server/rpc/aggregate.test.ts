/** The aggregate endpoint beyond the usual. */
import { expect, test } from 'vitest';
import { fieldsOf, message, nested, region } from './messages.ts';
import { outcomeOf, served } from './served.ts';
import type { Served } from './served.ts';

const first = (bytes: Uint8Array, field: number): Uint8Array =>
  fieldsOf(bytes).get(field)![0] as Uint8Array;

/** The first part of the answer. `families`: each with its qualifiers, if any, behind colons. */
async function aggregate(
  { client, name }: Served,
  method: string,
  interpreter: string,
  families: readonly string[],
): Promise<Buffer> {
  const request = message((w) => {
    region(w, name);
    nested(w, 2, (call) => {
      call.string(2, 'AggregateService');
      call.string(3, method);
      nested(call, 4, (asked) => {
        asked.string(1, `org.apache.hadoop.hbase.client.coprocessor.${interpreter}`);
        nested(asked, 2, (scan) => {
          for (const [family = '', ...qualifiers] of families.map((one) => one.split(':'))) {
            nested(scan, 1, (column) => {
              column.string(1, family);
              for (const qualifier of qualifiers) column.string(2, qualifier);
            });
          }
        });
      });
    });
  });
  const answer = await client.call('ExecService', request);
  return Buffer.from(first(first(first(answer.message, 2), 2), 1));
}

test('rows are counted in any families, as AggregationClient#rowCount asks; sums need one', async () => {
  await using at = await served();
  await at.store.table('t').put('a', { 'f:q': '', 'g:q': '' });
  await at.store.table('t').put('b', { 'g:q': '' });
  for (const families of [[], ['f', 'g']]) {
    const count = await aggregate(at, 'GetRowNum', 'LongColumnInterpreter', families);
    expect(count.readBigInt64BE()).toBe(2n);
    const sum = aggregate(at, 'GetSum', 'LongColumnInterpreter', families);
    expect(await outcomeOf(sum)).toBe('DoNotRetryIOException');
  }
});

test.each(
  ['00', '7f', '0080', '80', 'ff', 'ff7f', '0100', '17'.repeat(500_000)].map((d, i) => [i, d]),
)(
  'a decimal comes back as it was, in as few bytes, whatever its length (%i)',
  async (_, digits) => {
    await using at = await served();
    const value = Buffer.from(`00000002${digits}`, 'hex');
    await at.store.table('t').put('a', { 'f:q': value });
    const greatest = await aggregate(at, 'GetMax', 'BigDecimalColumnInterpreter', ['f']);
    expect(value.equals(first(greatest, 1))).toBe(true);
  },
);

test('a sum is refused, not made without a decimal whose scale is too large', async () => {
  await using at = await served();
  await at.store.table('t').put('a', { 'f:q': Buffer.from('0000000207', 'hex') });
  await at.store.table('t').put('b', { 'f:q': Buffer.from('0001000007', 'hex') });
  const sum = aggregate(at, 'GetSum', 'BigDecimalColumnInterpreter', ['f']);
  await expect(sum).rejects.toThrow('a decimal of scale 65536');
});

// HBase: AggregateImplementation takes every cell that the scan gives.
test.each([
  ['GetSum', 15n],
  ['GetAvg', 15n],
  ['GetStd', 15n],
  ['GetMax', 8n],
  ['GetMin', 1n],
])('%s is of all columns that the scan names', async (method, want) => {
  await using at = await served();
  await at.store.table('t').put('a', { 'f:x': 2n, 'f:y': 8n, 'f:z': 100n });
  await at.store.table('t').put('b', { 'f:x': 4n, 'f:y': 1n });
  const answer = await aggregate(at, method, 'LongColumnInterpreter', ['f:x:y']);
  expect(fieldsOf(answer).get(1)).toEqual([want]);
});
