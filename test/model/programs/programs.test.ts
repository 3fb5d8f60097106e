/** A quick round of generated programs. `npm run suite -- programs` adds a process to kill. */
import { afterAll, beforeAll, describe, test } from 'vitest';
import * as cellar from '../../../src/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { expectPagesIfChecked } from '../../support/page_hits.ts';
import { seeds } from '../../support/rounds.ts';
import { CLOCKS, useClock } from './clock.ts';
import { generate } from './generate.ts';
import { localHolder } from './holder.ts';
import { generateForMap } from './map/generate.ts';
import { Runner } from './run.ts';
import { WAYS, checkLocalReads } from './sites.ts';

const library = { ...cellar, TestMachine };

describe.each(WAYS)('on %s', (way) => {
  expectPagesIfChecked();
  const runner = new Runner(way, library, localHolder(library));
  afterAll(() => runner.close().then(() => checkLocalReads(runner, 1)));

  test.each(seeds(40))('program %i does what the model does', (seed) => runner.run(generate(seed)));

  test.each([{ fsync: true }, {}, { weak: 'ASYNC_WAL' }, { weak: 'SKIP_WAL' }])(
    'a hand-over and a close keep every write: %o',
    (durability) =>
      runner.run({
        ...durability,
        steps: [
          { kind: 'put', row: 'a', column: 'f:a', value: 'v' },
          { kind: 'event', event: { kind: 'handOver' } },
          { kind: 'put', row: 'b', column: 'f:a', value: 'v' },
          { kind: 'reopen' },
        ],
      }),
  );

  test.each(['range', 'index'] as const)('a slow worker gets the head of a busy %s', (by) =>
    runner.run({ steps: [{ kind: 'queue', by, workers: 3, producer: { at: 'tail' } }] }),
  );

  // On a secondary, the split makes the work run again after the close has begun.
  test('a close waits for a prefix transaction whose region has split', () =>
    runner.run({
      steps: [
        {
          kind: 'transact',
          prefix: 'b',
          work: [
            { kind: 'put', row: 'a', column: 'f:b', value: 'v' },
            { kind: 'event', event: { kind: 'split', row: 'a' } },
            { kind: 'close' },
          ],
        },
      ],
    }));

  // Few seeds lose the connection while a refused write is under way.
  const refused = { kind: 'delete', row: 's', flaw: { in: 'family', choice: 0 } };
  test.each([
    refused,
    { kind: 'mutateRow', row: 's', operations: [refused] },
    { kind: 'batch', bulk: 0, value: 'v', operations: [refused] },
  ])('a $kind that is repeated after a crash reports its refusal', (call) =>
    runner.run({
      steps: [
        { kind: 'get', row: 's' },
        { ...call, unawaited: true },
        { kind: 'event', event: { kind: 'crash' } },
      ],
    }),
  );
});

describe.each(CLOCKS.flatMap((clock) => WAYS.map((way) => [way, clock] as const)))(
  'on %s with a %s clock',
  (way, clock) => {
    const runner = new Runner(way, library, localHolder(library));
    beforeAll(() => useClock(clock));
    afterAll(async () => {
      await runner.close().finally(() => useClock('running'));
      checkLocalReads(runner, 1);
    });

    test.each(seeds(40).filter((seed) => generateForMap(seed).clock === clock))(
      'program %i does what a sorted map does',
      (seed) => runner.run(generateForMap(seed)),
    );
  },
);
