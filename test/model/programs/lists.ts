/** Runs concurrent transactions on lists. All must commit, and their history must have no anomaly. */
import { setImmediate as yieldToLoop, setTimeout as sleep } from 'node:timers/promises';
import type { Result, TransactTable } from '../../../src/index.ts';
import { Choices } from './choices.ts';
import type { Context } from './context.ts';
import { findAnomaly } from './cycles.ts';
import type { Access, Committed } from './cycles.ts';
import { Mismatch, expectOneOf, outcomeOf } from './outcomes.ts';
import type { ListsStep } from './program.ts';

const COLUMN = 'g:list';
/** They lie between the rows at which programs split the table. */
const KEYS = ['a-list', 's-list', 'b-list', 'c-list'];
/** Transactions of all clients together, unless there are more clients. */
const TRANSACTIONS = 12;
const READS_MAX = 12;
const SLOW_MS = 8;

interface Action {
  kind: 'get' | 'scan' | 'append' | 'rewrite' | 'pause' | 'sleep' | 'throw';
  key: string;
}

const listOf = (result: Result | null | undefined) =>
  result?.text(COLUMN)?.split(',').slice(1) ?? [];
const textOf = (list: readonly string[]) => list.map((element) => `,${element}`).join('');

export async function runLists(context: Context, step: ListsStep) {
  await context.settle();
  await new Lists(context, step).run();
}

class Lists {
  readonly #context: Context;
  readonly #step: ListsStep;
  readonly #keys: string[];
  readonly #isolation: 'snapshot' | 'serializable';
  readonly #history: Committed[] = [];
  #ticks = 0;
  #isSlowRunning = false;
  #isOver = false;

  constructor(context: Context, step: ListsStep) {
    this.#context = context;
    this.#step = step;
    this.#keys = KEYS.slice(0, step.keys);
    this.#isolation = step.snapshot ? 'snapshot' : 'serializable';
  }

  async run() {
    const context = this.#context;
    const { clients, slow, readerGap, events } = this.#step;
    if (slow) void context.leave(this.#slowClient());
    const writers = Array.from({ length: clients }, (_, i) => context.leave(this.#client(i)));
    if (readerGap !== undefined) void context.leave(this.#reader(readerGap));
    await Promise.all([...writers, ...events.map((event) => context.cause(event))]);
    this.#isOver = true;
    await context.settle();

    const results = await context.table.getMany(this.#keys);
    const final = new Map(this.#keys.map((key, i) => [key, listOf(results[i])]));
    const anomaly = findAnomaly(this.#history, final, this.#isolation);
    if (anomaly !== null) throw new Mismatch('history of lists', anomaly);
    for (const [key, list] of final) {
      if (list.length > 0) context.model.write(key, { [COLUMN]: textOf(list) })();
    }
  }

  async #client(client: number) {
    const { pick, list, oneIn } = new Choices(this.#step.seed + client);
    for (let left = TRANSACTIONS / this.#step.clients; left > 0 || this.#isSlowRunning; left--) {
      const actions = list(4, (): Action => ({
        kind: oneIn(30) ? 'throw' : pick('get', 'scan', 'append', 'append', 'rewrite', 'pause'),
        key: pick(...this.#keys),
      }));
      await this.#transact(client, actions, 'transaction among others');
      if (this.#isSlowRunning) await sleep(1);
    }
  }

  async #slowClient() {
    const key = this.#keys[0]!;
    const reads = this.#keys.map((one): Action => ({ kind: 'get', key: one }));
    this.#isSlowRunning = true;
    try {
      await this.#transact(
        0,
        [...reads, { kind: 'sleep', key }, { kind: 'append', key }],
        'slow transaction',
      );
    } finally {
      this.#isSlowRunning = false;
    }
  }

  /** A read outside a transaction has one read point, so it counts as a transaction. */
  async #reader(gap: number) {
    const { table } = this.#context;
    const rows = this.#keys.toSpliced(1, 0, ...Array.from({ length: gap }, (_, i) => `gap${i}`));
    for (let i = 0; i < READS_MAX && !this.#isOver; i++) {
      const begun = this.#ticks++;
      const results = await (i % 3 === 2
        ? table.scan({ columns: [COLUMN], maxResultSizeBytes: 1 }).toArray()
        : table.getMany(rows));
      this.#history.push({ accesses: readsOf(this.#keys, results), begun, ended: this.#ticks++ });
      await yieldToLoop();
    }
  }

  async #transact(client: number, actions: Action[], topic: string) {
    const { connections } = this.#context.site;
    const begun = this.#ticks++;
    const call = connections[client % connections.length]!.transact(
      async (tx) => {
        const accesses: Access[] = [];
        for (const action of actions)
          accesses.push(...(await this.#act(tx.table(this.#context.name), action)));
        return accesses;
      },
      { isolation: this.#isolation },
    );
    const outcome = await outcomeOf(call, ({ value: accesses }) => {
      this.#history.push({ accesses, begun, ended: this.#ticks++ });
      return 'committed';
    });
    const throws = actions.some(({ kind }) => kind === 'throw');
    expectOneOf(topic, outcome, [throws ? { error: 'thrown' } : { value: 'committed' }]);
  }

  async #act(table: TransactTable, { kind, key }: Action): Promise<Access[]> {
    // Each attempt has elements of its own, so that a write of a lost attempt is recognized.
    const append = String(this.#ticks++);
    switch (kind) {
      case 'get':
        return readsOf([key], [await table.get(key)]);
      case 'scan': {
        const results = await table.scan({ stop: 'd', columns: [COLUMN] });
        return readsOf(
          this.#keys.filter((one) => one < 'd'),
          results,
        );
      }
      case 'append':
        await table.append(key, { [COLUMN]: textOf([append]) });
        return [{ key, append }];
      case 'rewrite': {
        const read = listOf(await table.get(key));
        table.put(key, { [COLUMN]: textOf([...read, append]) });
        return [
          { key, read },
          { key, append },
        ];
      }
      case 'pause':
        return yieldToLoop([]);
      case 'sleep':
        return sleep(SLOW_MS, []);
      case 'throw':
        throw Object.assign(new Error('work gives up'), { code: 'thrown' });
    }
  }
}

const readsOf = (keys: string[], results: (Result | null)[]): Access[] =>
  keys.map((key) => ({ key, read: listOf(results.find((result) => result?.rowText === key)) }));
