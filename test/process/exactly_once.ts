/**
 * What the suites of exactly-once ingestion by real processes share: tasks and servers as child processes, and the coordinator of
 * a job, which keeps checkpoints and starts everything anew from the last complete one when a task is gone.
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { expect } from 'vitest';
import type { Committable } from '../../src/client/exactly_once_writer.ts';
import type { StoreConnection } from '../../src/embedded/index.ts';

const DIST = path.resolve(import.meta.dirname, '../../dist');
const TASK = path.join(import.meta.dirname, 'fixtures/exactly_once_task.mjs');
const SERVER = path.join(import.meta.dirname, 'fixtures/txn_server.mjs');

/** Where a task ends itself: when it comes to `at` for the nth time. */
export interface Kill {
  readonly at: string;
  readonly nth: number;
  /** Of `during:`: how long after the request was begun. */
  readonly afterMs?: number;
}

export interface Checkpoint {
  readonly id: number;
  /** Of each partition: the first record that it does not hold. */
  readonly offsets: readonly number[];
  readonly committables: readonly Committable[];
}

export interface JobOptions {
  readonly servers: readonly string[];
  readonly prefix: string;
  readonly table: string;
  readonly partitions: number;
  readonly parallelism?: number;
  readonly losesAnswers?: boolean;
}

interface Answer {
  readonly id: number;
  readonly answer?: Readonly<Record<string, unknown>>;
  readonly failed?: string;
}

/** A task's process was killed: the job starts again from its last checkpoint. */
export class TaskGone extends Error {}

/** The task's writer was refused, with this code. */
export class TaskFailed extends Error {
  readonly code: string;
  constructor(code: string) {
    super(code);
    this.code = code;
  }
}

export class Task {
  readonly #child: ChildProcess;
  readonly #waiting = new Map<number, { done: (answer: Answer) => void; gone: () => void }>();
  readonly #ended: Promise<unknown>;
  #next = 1;

  constructor(what: Readonly<Record<string, unknown>>) {
    const variables = { ...process.env, CELLAR_TASK: JSON.stringify({ ...what, dist: DIST }) };
    this.#child = fork(TASK, {
      env: variables,
      execArgv: [],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    this.#child.on('message', (answer: Answer) => this.#waiting.get(answer.id)?.done(answer));
    this.#ended = once(this.#child, 'exit').then(() => {
      for (const { gone } of this.#waiting.values()) gone();
    });
  }

  /** Rejects with TaskGone, TaskFailed. */
  async ask(
    what: string,
    more: Readonly<Record<string, unknown>> = {},
  ): Promise<Readonly<Record<string, unknown>>> {
    if (this.isGone) throw new TaskGone(what);
    const id = this.#next++;
    const answered = new Promise<Answer>((done, reject) => {
      this.#waiting.set(id, { done, gone: () => reject(new TaskGone(what)) });
    });
    this.#child.send({ id, do: what, ...more });
    const { answer, failed } = await answered;
    this.#waiting.delete(id);
    if (failed !== undefined) throw new TaskFailed(failed);
    return answer ?? {};
  }

  get isGone(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#ended;
  }
}

/** A server ends itself in this verb: when it got the request, or when the work is done and not answered. */
export type ServerDeath = readonly [verb: 'prepare' | 'commit', point: 'received' | 'done'];

/** A server's process. */
export class ServerProcess {
  readonly url: string;
  readonly #child: ChildProcess;
  /** Settles when it has ended. */
  readonly ended: Promise<unknown>;

  private constructor(child: ChildProcess, url: string, ended: Promise<unknown>) {
    this.#child = child;
    this.url = url;
    this.ended = ended;
  }

  /** Serves the folder at any port. */
  static async start(dir: string, dies: ServerDeath | null = null): Promise<ServerProcess> {
    const [verb, point] = dies ?? ['none', 'none'];
    const child = fork(SERVER, [path.join(DIST, 'bundle/library.js'), dir, verb, point], {
      execArgv: [],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    const ended = once(child, 'exit');
    const [url] = (await Promise.race([once(child, 'message'), ended.then(() => [null])])) as [
      string | null,
    ];
    if (url === null) throw new Error('the server ended before it listened');
    return new ServerProcess(child, url, ended);
  }

  get port(): string {
    return new URL(this.url).port;
  }

  async kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.ended;
  }
}

/** A job: its tasks, its checkpoints, and what it has done. */
export class Job {
  readonly options: JobOptions;
  saved: Checkpoint;
  parallelism: number;
  tasks: Task[] = [];
  /** How often its tasks were started. */
  attempts = 0;

  constructor(options: JobOptions) {
    this.options = options;
    this.parallelism = options.parallelism ?? 1;
    const offsets = Array.from({ length: options.partitions }, () => 0);
    this.saved = { id: 0, offsets, committables: [] };
  }

  /** A process more for this subtask, from the last complete checkpoint; the job's own or a double. */
  spawn(subtask: number, kill: Kill | null = null): Task {
    const { servers, prefix, table, losesAnswers = false } = this.options;
    const { id, offsets, committables } = this.saved;
    const restored = {
      checkpointId: id,
      committables: committables.filter((_, i) => i % this.parallelism === subtask),
    };
    const attempt = ++this.attempts;
    const { parallelism } = this;
    return new Task({
      servers,
      prefix,
      table,
      subtask,
      parallelism,
      restored,
      offsets,
      kill,
      losesAnswers,
      attempt,
    });
  }

  /** Ends what runs, and starts all tasks from the last complete checkpoint; the first one with its end. */
  async start(kill: Kill | null = null, parallelism: number = this.parallelism): Promise<void> {
    await this.stop();
    this.parallelism = parallelism;
    this.tasks = Array.from({ length: parallelism }, (_, i) =>
      this.spawn(i, i === 0 ? kill : null),
    );
    await this.all('open');
  }

  async stop(): Promise<void> {
    for (const task of this.tasks.splice(0)) await task.kill();
  }

  async all(
    what: string,
    more: Readonly<Record<string, unknown>> = {},
  ): Promise<Readonly<Record<string, unknown>>[]> {
    const asked = await Promise.allSettled(this.tasks.map((task) => task.ask(what, more)));
    return asked.map((one) => {
      if (one.status === 'rejected') throw one.reason;
      return one.value;
    });
  }

  /** Has all tasks prepare; once they have, the checkpoint is complete and kept. */
  async checkpoint(): Promise<void> {
    const id = this.saved.id + 1;
    const answers = await this.all('prepare', { checkpointId: id });
    const offsets = [...this.saved.offsets];
    const committables: Committable[] = [];
    for (const answer of answers) {
      committables.push(...(answer['committables'] as Committable[]));
      for (const [p, n] of Object.entries(answer['offsets'] as Record<string, number>))
        offsets[Number(p)] = n;
    }
    this.saved = { id, offsets, committables };
  }

  async commit(): Promise<void> {
    const { committables } = this.saved;
    await Promise.all(
      this.tasks.map((task, i) =>
        task.ask('commit', {
          committables: committables.filter((_, at) => at % this.tasks.length === i),
        }),
      ),
    );
  }

  /** Reads, makes a checkpoint, commits. */
  async round(read: Readonly<Record<string, unknown>>): Promise<void> {
    await this.all('read', read);
    await this.checkpoint();
    await this.commit();
  }
}

/** The sum of the records below these offsets. */
export const sumTo = (offsets: readonly number[]): number =>
  offsets.reduce((sum, end) => sum + (end * (end - 1)) / 2, 0);

/** What the stores hold, as of now and in their feeds. */
export class Books {
  readonly #stores: readonly StoreConnection[];
  readonly #table: string;
  readonly #moments: { readonly tsos: readonly bigint[]; readonly sum: number }[] = [];

  constructor(stores: readonly StoreConnection[], table: string) {
    this.#stores = stores;
    this.#table = table;
  }

  /** From now on a read as of this moment has this sum. */
  async note(offsets: readonly number[]): Promise<void> {
    const tsos = await Promise.all(this.#stores.map((store) => store.tso()));
    this.#moments.push({ tsos, sum: sumTo(offsets) });
  }

  async sumAsOf(tsos: readonly bigint[] | null): Promise<number> {
    let sum = 0;
    for (const [i, store] of this.#stores.entries()) {
      const options = tsos === null ? {} : { asOf: tsos[i]! };
      for await (const row of store.table(this.#table).scan(options))
        sum += Number(row.text('f:n'));
    }
    return sum;
  }

  /** The sum over the source is in the stores, in the feeds, and was there as of each moment noted. */
  async check(offsets: readonly number[]): Promise<void> {
    const wanted = sumTo(offsets);
    const fed = new Map<string, number>();
    let fedSum = 0;
    for (const store of this.#stores) {
      for await (const change of store.changes({ from: 0n, tables: [this.#table] })) {
        if (change.kind !== 'commit') continue;
        for (const { row, value } of change.cells) {
          const [p, n] = Buffer.from(row).toString().split('-');
          fed.set(`${p}-${n}`, (fed.get(`${p}-${n}`) ?? 0) + 1);
          fedSum += Number(Buffer.from(value).toString());
        }
      }
    }
    expect({ store: await this.sumAsOf(null), feed: fedSum }).toEqual({
      store: wanted,
      feed: wanted,
    });
    expect([...fed].filter(([, times]) => times !== 1)).toEqual([]);
    expect(fed.size).toBe(offsets.reduce((sum, end) => sum + end, 0));
    for (const { tsos, sum } of this.#moments) expect(await this.sumAsOf(tsos)).toBe(sum);
  }
}
