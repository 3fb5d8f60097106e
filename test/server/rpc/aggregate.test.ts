/** The aggregate endpoint beyond the usual. */
import { expect, test } from 'vitest';
import { fieldsOf, message, nested, region } from './messages.ts';
import { outcomeOf, served } from './served.ts';
import type { Served } from './served.ts';

const first = (bytes: Uint8Array, field: number): Uint8Array =>
  fieldsOf(bytes).get(field)![0] as Uint8Array;

/** The first part of the answer. */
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
          for (const family of families) nested(scan, 1, (column) => column.string(1, family));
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
