/** Messages show keys, prefixes and bounds as a program wrote them. */
import { expect, test } from 'vitest';
import { afterPrefix } from '../../../../src/base/cell/index.ts';
import { shownKey, shownPrefix } from '../../../../src/base/model/index.ts';
import { RecordSchema } from '../../../../src/records/record_schema.ts';
import { codecs, orderedKey } from '../../../../src/index.ts';

test.each([
  { row: 'acme/ada', want: "'acme/ada'" },
  { row: 'zoë', want: "'zoë'" },
  { row: 'a\nb\x1b[0m', want: String.raw`'a\x0Ab\x1B[0m'` },
  { row: Buffer.of(0xff, 0x61), want: String.raw`'\xFFa'` },
])('a plain key is $want', ({ row, want }) => {
  expect(shownKey({ name: 't' }, Buffer.from(row))).toBe(want);
});

test('a key of parts is escaped, and a row of another form is shown as bytes', () => {
  const key = orderedKey('text', 'date desc');
  const table = { name: 't', keyParts: key.parts };
  expect(shownKey(table, key.encode(['a\tb', new Date(0)]))).toBe(
    String.raw`["a\tb", 1970-01-01T00:00:00.000Z]`,
  );
  expect(shownKey(table, key.prefix(['a']))).toBe(String.raw`'4a\x00'`);
});

test.each(['text', 'text desc'] as const)('every bound of a %s key shows its parts', (first) => {
  const key = orderedKey(first, 'int', 'text');
  const schema = new RecordSchema('t', { n: codecs.long }, key, 'd');
  for (const parts of [['bob'], ['bob', 7], ['bob', 256], ['bob', 255], ['bob', 7, 'x']]) {
    const bounds = [true, false].flatMap((inclusive) => [
      schema.bound(parts, 'start', { startInclusive: inclusive }),
      schema.bound(parts, 'stop', { stopInclusive: inclusive }),
    ]);
    const shown = bounds.map((bound) => shownPrefix(schema.table, Buffer.from(bound)));
    expect(new Set(shown)).toEqual(new Set([`[${parts.join(', ')}]`]));
  }
  expect(shownPrefix(schema.table, afterPrefix(key.prefix(['bob'])))).toBe('[bob]');
});
