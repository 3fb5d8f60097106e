/**
 * Decides whether a stream job may start, and hands its sink over from the jobs before it.
 *
 * Each subtask first joins its job sink (job_sink.ts). A join may be refused, and never touches
 * another job. A stream processor takes a checkpoint only when all tasks run, so at its first one
 * every subtask of every sink has joined on every server. Only then do the subtasks take over: the
 * first one repeats the check while no predecessor can commit, rolls the predecessors back and
 * shuts them out. job_sink_table.ts has the states of a job sink.
 */
import { TransactionException } from '../../../base/model/index.ts';
import { Admission } from './admission.ts';
import type { JoinAnswer, JoinRequest, StartRequest } from './admission.ts';
import { parseWriter, jobSinkOf } from './job_sink.ts';
import type { Written } from './job_sink.ts';
import { JobSinkTable, tableKey } from './job_sink_table.ts';
import type { JobSinksDependencies } from './job_sink_table.ts';
import { Takeover } from './takeover.ts';
import type { TakeoverAnswer, TakeoverRequest } from './takeover.ts';

export class JobSinks {
  readonly #queue: JobSinksDependencies['queue'];
  readonly #table: JobSinkTable;
  readonly #admission: Admission;
  readonly #takeover: Takeover;

  constructor(dependencies: JobSinksDependencies) {
    this.#queue = dependencies.queue;
    this.#table = new JobSinkTable(dependencies);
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
    const id = jobSinkOf(asked.producer);
    if (id === null) return begin();
    const jobSink = await this.#table.use(id);
    if (jobSink === null) {
      // Any program may give its producer such a name. A sink is known by its labels too.
      if (parseWriter(asked) === null) return begin();
      throw new TransactionException(
        'FENCED',
        `run ${id} is unknown or has expired: restart its job, so that it joins again`,
      );
    }
    return this.#queue.run(tableKey(jobSink.table), async () => {
      await this.#table.refuseSuperseded(jobSink);
      return begin();
    });
  }
}
