/** A quick round of generated programs. `npm run suite -- programs` adds a process to kill. */
import { afterAll, describe, test } from 'vitest';
import * as library from '../../../src/index.ts';
import { seeds } from '../../support/rounds.ts';
import { generate } from './generate.ts';
import { localHolder } from './holder.ts';
import { Runner } from './run.ts';
import { WAYS } from './sites.ts';

describe.each(WAYS)('on %s', (way) => {
  const runner = new Runner(way, library, localHolder(library));
  afterAll(() => runner.close());

  test.each(seeds(40))('program %i does what the model does', (seed) => runner.run(generate(seed)));
});
