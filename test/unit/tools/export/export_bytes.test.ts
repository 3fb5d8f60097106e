/** A few random tables. test/model/region/scan/exports.test.ts has more, and more options. */
import { test } from 'vitest';
import { compareWithReference } from '../../../support/reference_export.ts';

test.each([1, 3])('the exports of seed %i have the bytes of a plain writer', (seed) =>
  compareWithReference(seed, [{}, { raw: true }]),
);
