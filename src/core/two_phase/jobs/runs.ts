/**
 * Decides whether a stream job may start, and hands its sink over from the jobs before it.
 *
 * Each subtask first joins its run. A join may be refused, and never touches another job. A stream
 * processor takes a checkpoint only when all tasks run, so at its first one every subtask of every
 * sink has joined on every server. Only then do the subtasks take over: the first one repeats the
 * check while no predecessor can commit, rolls the predecessors back and shuts them out.
 * run_table.ts has the states of a run.
 */
import { TransactionException } from '../../../base/model/index.ts';
import { Admission } from './admission.ts';
import type { JoinAnswer, JoinRequest, StartRequest } from './admission.ts';
import { parseWriter, runOf } from './run.ts';
import type { Written } from './run.ts';
import { RunTable, tableKey } from './run_table.ts';
import type { RunsDependencies } from './run_table.ts';
import { Takeover } from './takeover.ts';
import type { TakeoverAnswer, TakeoverRequest } from './takeover.ts';

export class Runs {
  readonly #queue: RunsDependencies['queue'];
  readonly #table: RunTable;
  readonly #admission: Admission;
  readonly #takeover: Takeover;

  constructor(dependencies: RunsDependencies) {
    this.#queue = dependencies.queue;
    this.#table = new RunTable(dependencies);
    this.#admission = new Admission(dependencies, this.#table);
    this.#takeover = new Takeover(dependencies, this.#table);
  }

  check(request: StartRequest): Promise<void> {
    return this.#admission.check(request);
  }

  join(request: JoinRequest): Promise<JoinAnswer> {
    return this.#admission.join(request);
  }

  takeOver(request: TakeoverRequest): Promise<TakeoverAnswer> {
    return this.#takeover.takeOver(request);
  }

  expire(nowMs: number): Promise<void> {
    return this.#table.expire(nowMs);
  }

  /** Runs a `begin` outside any takeover of its table. Throws SUPERSEDED, and FENCED. */
  async guardBegin<T>(asked: Omit<Written, 'tables'>, begin: () => Promise<T>): Promise<T> {
    const id = runOf(asked.producer);
    if (id === null) return begin();
    const run = await this.#table.use(id);
    if (run === null) {
      // Any program may give its producer such a name. A sink is known by its labels too.
      if (parseWriter(asked) === null) return begin();
      throw new TransactionException(
        'FENCED',
        `run ${id} is unknown or has expired: restart its job, so that it joins again`,
      );
    }
    return this.#queue.run(tableKey(run.table), async () => {
      await this.#table.refuseSuperseded(run);
      return begin();
    });
  }
}
