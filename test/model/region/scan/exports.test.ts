/** The records that a scan writes for an export are those of the matcher's cells. */
import { test } from 'vitest';
import { compareWithReference } from '../../../support/reference_export.ts';
import { seeds } from '../../../support/rounds.ts';

test.each(seeds(20))('the exports of seed %i have the bytes of a plain writer', (seed) =>
  compareWithReference(seed),
);
