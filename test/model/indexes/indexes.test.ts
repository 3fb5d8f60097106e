/** A quick round of generated programs. `npm run suite -- indexes` adds a process to kill. */
import { afterAll, beforeAll, describe, test } from 'vitest';
import { expectPagesIfChecked } from '../../support/page_hits.ts';
import { seeds } from '../../support/rounds.ts';
import { useClock } from '../programs/clock.ts';
import { localHolder } from '../programs/holder.ts';
import { WAYS, checkLocalReads } from '../programs/sites.ts';
import * as library from './library.ts';
import { IndexRunner } from './runner.ts';

describe.each(WAYS)('on %s', (way) => {
  expectPagesIfChecked();
  const runner = new IndexRunner(way, library, localHolder(library));
  beforeAll(() => useClock('frozen'));
  afterAll(async () => {
    await runner.close().finally(() => useClock('running'));
    checkLocalReads(runner, 5);
  });

  test.each(seeds(40))('program %i reads what a sorted map has', (seed) => runner.run(seed));

  // One shortens the ttl beneath a lapsed field, and the other changes a schema with a late field.
  if (way === 'open')
    test.each([114268574, 114268629])('program %i too', (seed) => runner.run(seed));
});
