/** A write meets the step of a build at each point where the step holds no lock. */
import { EmbeddedTable } from '../../../../../src/core/engine/index.ts';
import { describe, expect, test, vi } from 'vitest';
import { verifyIndex } from '../../../../../src/records/index.ts';
import { DuplicateValueException, codecs, declareTable } from '../../../../../src/index.ts';
import { TestMachine } from '../../../../../src/testing/index.ts';

const PLAIN = { name: 't', fields: { n: codecs.int } };
const INDEXED = { ...PLAIN, indexes: { byN: { on: ['n'], unique: true } } };
const turn = () => new Promise(setImmediate);

/** Each runs the build's first step and the write, and resolves when both have ended. */
const MEETINGS = {
  async 'is not yet visible at the scan'({ readPoint }, step, write) {
    const applied = readPoint.applied.bind(readPoint);
    let release;
    vi.spyOn(readPoint, 'applied').mockImplementationOnce((high, low) => {
      applied(high, low);
      release = readPoint.hold(high, low);
    });
    const written = write();
    await vi.waitUntil(() => release, { interval: 1 });
    await step().finally(release);
    await written;
  },
  async "commits before the step's commit"({ queue }, step, write) {
    vi.spyOn(queue.admission, 'admit').mockImplementationOnce(write);
    await step();
  },
  async "has its locks at the step's commit"({ queue }, step, write) {
    let stepped = Promise.resolve();
    const admission: { admit(): Promise<void>; tryAdmitIndexed(): boolean } = queue.admission;
    // A write that is admitted at once takes no locks.
    vi.spyOn(admission, 'tryAdmitIndexed').mockReturnValue(false);
    const admit = vi.spyOn(admission, 'admit').mockImplementationOnce(async () => {
      stepped = step();
      // It may fail before the write has ended, and is awaited then.
      stepped.catch(() => undefined);
      while (admit.mock.calls.length < 2) await turn();
    });
    await write();
    expect(admit).toHaveBeenCalled();
    await stepped;
  },
};

describe.each(Object.entries(MEETINGS))('a write that %s', (_, meet) => {
  async function buildBeside(db, change) {
    const table = await declareTable(db, PLAIN);
    await table.put('b', { n: 1 }, { ttl: 60_000 });
    const { prototype } = EmbeddedTable;
    const fillIndex = Reflect.get(prototype, 'fillIndex');
    const spy = vi.spyOn(prototype, 'fillIndex').mockImplementation(async (family) => {
      if (family === '') return null;
      spy.mockRestore();
      const step = () => fillIndex.call(new EmbeddedTable(db.engine, 't'), family);
      await meet(db.engine, step, () => db.transact(async (tx) => change(table.within(tx))));
      return step();
    });
    return declareTable(db, INDEXED);
  }

  test.each([1, 2])('and puts %i for ever leaves one entry, which lasts', async (n) => {
    const machine = new TestMachine();
    await using db = await machine.open();
    const table = await buildBeside(db, (own) => own.put('b', { n }));
    expect(await verifyIndex(db, 't', 'byN')).toEqual({ records: 1, missing: 0, stale: 0 });
    machine.clock.advance(120_000);
    expect((await table.index('byN').get([n])).row).toBe('b');
  });

  test('and takes the value of another record fails the build', async () => {
    await using db = await new TestMachine().open();
    await expect(buildBeside(db, (own) => own.put('a', { n: 1 }))).rejects.toThrow(
      DuplicateValueException,
    );
  });

  test('and moves a value to another record does not fail it', async () => {
    await using db = await new TestMachine().open();
    const table = await buildBeside(db, (own) => [own.delete('b'), own.put('a', { n: 1 })]);
    expect((await table.index('byN').get([1])).row).toBe('a');
  });
});

test('builders that overlap share the steps', async () => {
  await using db = await new TestMachine().open();
  const puts = Array.from({ length: 2500 }, (_, n) => ({ put: `r${n}`, values: { n } }));
  await (await declareTable(db, PLAIN)).batch(puts);
  let read = 0;
  const onProgress = ({ records, isDone }) => (read += isDone ? records : 0);
  await Promise.all([1, 2].map(() => declareTable(db, { ...INDEXED, onProgress })));
  expect(read).toBe(2500);
  expect(await verifyIndex(db, 't', 'byN')).toEqual({ records: 2500, missing: 0, stale: 0 });
});
