/** The fuzz target for the replies of the Java kit. An input is replies, each after its length. */
import { openEmbedded } from '../../../src/embedded/index.ts';
import { classesOfJvm } from '../../../src/server/index.ts';
import * as jvm from '../../../src/server/callbacks/jvm.ts';
import { createTable, unlessRefused, type FuzzTarget } from './target.ts';

const SUCCEEDED = 0;
const SEEK_NEXT_USING_HINT = 6;
const NO_MESSAGE = new Uint8Array(0);

let opening: ReturnType<typeof openEmbedded> | null = null;

async function openStore() {
  const store = await openEmbedded();
  await createTable(store);
  return store;
}

/** Scans in both directions with a filter, and then compares, with `answer` as the JVM. */
async function callBack(answer: (call: Buffer) => Buffer): Promise<void> {
  const store = await (opening ??= openStore());
  const classes = classesOfJvm((line) =>
    answer(Buffer.from(line.slice('call '.length), 'base64')).toString('base64'),
  );
  const filter = { type: 'CustomFilter', make: classes.filter(NO_MESSAGE, true) } as const;
  for (const reversed of [false, true]) {
    await unlessRefused(async () => {
      for await (const row of store.table('fx').scan({ filter, reversed })) row.toObject();
    });
  }
  await unlessRefused(() => classes.comparator(NO_MESSAGE).comparator.compare(NO_MESSAGE, 0, 0));
}

/** Returns the replies of a filter that returns the cells it gets, and seeks at every `nth`. */
async function record(nth: number): Promise<Buffer> {
  const replies: Buffer[] = [];
  let cells = 0;
  await callBack((call) => {
    const results = {
      [jvm.OPEN_FILTER]: [1],
      [jvm.IS_ESSENTIAL]: [1],
      [jvm.FILTER_CELL]: [
        call[0] === jvm.FILTER_CELL && ++cells % nth === 0 ? SEEK_NEXT_USING_HINT : 0,
      ],
      [jvm.TRANSFORM_CELL]: call.subarray(5),
      [jvm.NEXT_CELL_HINT]: call.subarray(5),
      [jvm.FILTER_ROW_CELLS]: call.subarray(5),
    };
    const reply = Buffer.of(SUCCEEDED, ...(Reflect.get(results, call[0]!) ?? [0]), 0);
    replies.push(Buffer.of(reply.length), reply);
    return reply;
  });
  return Buffer.concat(replies);
}

export const callbacks: FuzzTarget = {
  seeds: async () => [await record(Infinity), await record(2), Buffer.from('\x05\x02a: b')],
  run(input) {
    let at = 0;
    return callBack(() => input.subarray(at + 1, (at += 1 + (input[at] ?? 0))));
  },
  async close() {
    await (await opening)?.close();
    opening = null;
  },
};
