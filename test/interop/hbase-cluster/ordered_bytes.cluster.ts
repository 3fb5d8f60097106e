/** The parts of an `orderedKey` have the bytes that HBase's class OrderedBytes gives them. */
import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { orderedKey } from '../../../src/index.ts';
import { PARTS, valuesOf } from '../../support/key_parts.ts';

const JAVA = `home=$PWD/../hbase-suite; . "$home/common.sh"; build </dev/null >&2
  exec java $OPENS -cp "$LIB/*" OrderedParts.java`;
const hex = (value) => Buffer.from(value).toString('hex');

function spell(value) {
  if (typeof value === 'string' || Buffer.isBuffer(value)) return hex(value);
  return Object.is(value, -0) ? '-0' : String(value.valueOf());
}

test('every type, in both orders', async () => {
  const samples = await Promise.all(PARTS.map((part) => fc.sample(valuesOf(part), 300)));
  const cases = PARTS.flatMap((part, i) => samples[i].map((value) => ({ part, value })));
  const lines = cases.map(({ part, value }) => `${part}=${spell(value)}`);
  const options = { cwd: import.meta.dirname, input: lines.join('\n') };
  const java = String(execFileSync('bash', ['-ec', JAVA], options)).split('\n');
  for (const [i, { part, value }] of cases.entries()) {
    const key = orderedKey(part);
    expect(hex(key.encode([value])), lines[i]).toBe(java[i]);
    expect(key.decode(Buffer.from(java[i]!, 'hex'))).toEqual([value]);
  }
});
