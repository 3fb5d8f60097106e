/** The text of a key of several parts. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { KeyText } from '../../../../src/base/model/index.ts';
import { orderedKey } from '../../../../src/records/types/index.ts';
import { PARTS, valuesOf } from '../../../support/key_parts.ts';

test.each(PARTS)('a key with a part of type %s can be typed back', async (part) => {
  const key = orderedKey('text', part);
  const text = new KeyText(key.parts);
  await fc.assert(
    fc.property(fc.tuple(fc.string(), valuesOf(part)), (values) => {
      const shown = text.show(key.encode(values));
      expect(shown).not.toMatch(/\p{C}/u);
      expect(Buffer.from(text.parse(shown, 'row'))).toEqual(key.encode(values));
    }),
  );
});

test.each([
  '[a]',
  '[a, 1, 2]',
  '[a, 1',
  '[a, x]',
  '[, 1]',
  '[a, 1,]',
  '["a"b, 1]',
  '["\\u0000", 1]',
])('%s is refused as a row', (text) => {
  expect(() => new KeyText(['text', 'int']).parse(text, 'row')).toThrow('does not fit the key');
});
