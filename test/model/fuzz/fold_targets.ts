/** The fuzz target for the fold that a client of `connect()` sends with `scanOpen`. */
import { codecs, declareTable, orderedKey, required } from '../../../src/index.ts';
import { readIndexes } from '../../../src/base/model/index.ts';
import { Caller } from '../../../src/core/engine/index.ts';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { RequestMemory } from '../../../src/server/memory/index.ts';
import { decodeValues, encodeValues } from '../../../src/protocol/cellar/values.ts';
import { FoldPages } from '../../../src/server/cellar/fold_pages.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { NOW_MS, unlessRefused, type FuzzTarget } from './target.ts';

const KEY = ['text', 'double desc'] as const;
let opened: Promise<StoreConnection> | null = null;

/** The table has more entries than one step of an index, so that both plans run. */
async function openStore(): Promise<StoreConnection> {
  const store = await new TestMachine({ now: NOW_MS }).open();
  const fields = { a: required(codecs.text), n: codecs.long, x: codecs.double };
  const indexes = { byA: { on: ['a', 'n'] } } as const;
  const table = await declareTable(store, { name: 'fx', key: orderedKey(...KEY), fields, indexes });
  const recordOf = (i: number) => ({ a: `é${i % 3}`, x: i / 2, ...(i % 5 && { n: BigInt(i) }) });
  await table.batch(
    Array.from({ length: 300 }, (_, i) => ({ put: ['k', i], values: recordOf(i) })),
  );
  await store.admin.flush('fx');
  await table.put(['late', 1], recordOf(1));
  return store;
}

/** An input is the options of the scan, and the spec of the fold. */
export const folds: FuzzTarget = {
  async seeds() {
    const store = await (opened ??= openStore());
    const { id } = readIndexes(await store.admin.describeTable('fx'))[0]!;
    const a = { column: 'd:a', type: 'text', ifAbsent: 'refuse' };
    const n = { column: 'd:n', type: 'long', ifAbsent: Buffer.alloc(8) };
    const x = { column: 'd:x', type: 'double', ifAbsent: null };
    const part = { position: 1, type: 'double' };
    const spec = {
      required: ['d:a'],
      keyParts: KEY,
      groupBy: [part, a, { column: 'd:n', type: 'date', ifAbsent: null, everyMs: 60 }],
      sum: [n, x],
      min: [a],
      max: [x, part],
    };
    const index = { id, from: Buffer.from('k'), to: Buffer.from('l'), bounded: 1 };
    return [
      encodeValues([{ start: '4', stop: '5' }, spec]),
      encodeValues([
        { columns: ['d'], start: '4' },
        { ...spec, index },
      ]),
    ];
  },
  async run(input) {
    const caller = new Caller(await (opened ??= openStore()), 0);
    await unlessRefused(async () => {
      const [options, spec] = decodeValues(input, () => new Error('revived'));
      const pages = new FoldPages(
        new RequestMemory(),
        caller,
        'fx',
        { ...(options as object) },
        spec,
      );
      try {
        while (!pages.hasEnded) encodeValues(await pages.fetch());
      } finally {
        await pages.close();
      }
    });
  },
  async close() {
    await (await opened)?.close();
    opened = null;
  },
};
