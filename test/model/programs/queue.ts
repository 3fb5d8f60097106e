/**
 * Runs workers that take the head of a queue, beside a producer. In the order of the commits each
 * must have taken the first job, and none may need many attempts, however slow it is.
 */
import { setImmediate as yieldToLoop, setTimeout as sleep } from 'node:timers/promises';
import type { Context } from './context.ts';
import { Mismatch, expectList, expectOneOf } from './outcomes.ts';
import type { QueueStep } from './program.ts';

/** The fourth has a turn that holds back all writes. The rest is for leases that a busy machine ends. */
const ATTEMPTS_MAX = 8;
const SLOW_MS = 3;
/** A read of this key begins a client's transaction, and cannot conflict. */
const ABSENT = 1e9;
const SLOW_JOBS = 2;
/** So many that the turn of a loser cannot have all their rows. */
const FIRST_JOBS = Array.from({ length: 200 }, (_, i) => i);

export async function runQueue(context: Context, { by, workers, producer }: QueueStep) {
  await context.settle();
  const { codecs, declareTable, orderedKey, required } = context.library;
  const { connections } = context.site;
  const declaration = {
    name: `${context.name}_jobs`,
    key: orderedKey('int'),
    fields: { due: required(codecs.int) },
    ...(by === 'index' && { indexes: { byDue: { on: ['due'] as const } } }),
  };
  const clients = [];
  for (const db of connections) clients.push({ db, jobs: await declareTable(db, declaration) });
  await clients[0].jobs.batch(FIRST_JOBS.map((due) => ({ put: [due], values: { due } })));

  const commits: { tso: bigint; added: number; taken?: number }[] = [];
  let [first, last] = [FIRST_JOBS[0]!, FIRST_JOBS.at(-1)!];
  let isOver = false;

  /** Moves the first job to the end, so that the queue is never empty. */
  async function take({ db, jobs }, isSlow: boolean) {
    const { tso, value, attempts } = await db.transact(async (tx) => {
      const queue = jobs.within(tx);
      // Until the scan, its turn cannot know where the head is.
      if (isSlow) await queue.get([ABSENT]).then(() => sleep(SLOW_MS));
      // The bound differs in each scan, as the present time would.
      const range = { lte: [++last + 1e6], limit: 1 };
      const [job] = await (by === 'index' ? queue.index('byDue') : queue).scan(range);
      if (isSlow) await sleep(SLOW_MS);
      const due = ++last;
      if (by === 'range') queue.delete(job.row);
      queue.put(by === 'range' ? [due] : job.row, { due });
      return { taken: job.values.due, added: due };
    });
    commits.push({ tso, ...value });
    if (attempts > ATTEMPTS_MAX) throw new Mismatch('attempts of a worker', String(attempts));
  }

  async function produce({ db, jobs }) {
    const due = producer!.at === 'head' ? --first : ++last;
    const tso = producer!.isPlain
      ? await jobs.put([due], { due })
      : (await db.transact((tx) => jobs.within(tx).put([due], { due }))).tso;
    commits.push({ tso, added: due });
  }

  async function repeat(action: () => Promise<void>) {
    for (; !isOver; await yieldToLoop()) await action();
  }

  for (let i = 1; i <= workers; i++)
    void context.leave(repeat(() => take(clients[i % clients.length], false)));
  if (producer) void context.leave(repeat(() => produce(clients.at(-1))));
  try {
    for (let i = 0; i < SLOW_JOBS; i++) await take(clients[0], true);
  } finally {
    isOver = true;
  }
  await context.settle();

  const model = [...FIRST_JOBS];
  for (const { added, taken } of commits.sort((a, b) => Number(a.tso - b.tso))) {
    if (taken !== undefined) expectOneOf('job of a worker', taken, [model.shift()]);
    model.splice(model.findLastIndex((due) => due < added) + 1, 0, added);
  }
  const left = (await clients[0].jobs.scan().toArray()).map(({ values }) => values.due);
  expectList(
    'jobs of a queue',
    left.sort((a, b) => a - b),
    model,
  );
  // Over a connection, only counts and sums come from pages.
  const due = { gte: model[model.length >> 1]! };
  const later = model.filter((each) => each >= due.gte).length;
  for (const { jobs } of clients) {
    expectOneOf('count of a queue', await jobs.count(), [model.length]);
    expectOneOf('count of its later half', await jobs.count({ where: { due } }), [later]);
  }
}
