/** Runs a task for a client that polls for its progress, its items and its result. */
import { RESTS } from '../../tools/common/index.ts';
import type { WorkFigures } from '../../tools/common/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import type { TaskStep } from '../../protocol/cellar/index.ts';
import { TASKS, runForCommand, taskOf } from '../../tools/tasks/index.ts';
import type { ServerDependencies } from '../rpc/service.ts';
import { TaskRests } from './task_rests.ts';

const PAGE_ITEMS = 100;

export class PolledTask {
  /** Settles as the task does. Rejects with AccessDeniedException for a path that is not allowed. */
  readonly #ended: Promise<unknown>;
  readonly #items: unknown[] = [];
  #figures: WorkFigures | null = null;
  #isDone = false;
  #isStopped = false;
  #hasLeft = false;
  #onReady: (() => void) | null = null;
  /** Set while the task waits for the client to take a full page. */
  #resume: (() => void) | null = null;

  /** Starts the task. Throws IllegalArgumentException for another kind or a relative path. */
  constructor(
    deps: Pick<ServerDependencies, 'connection' | 'paths' | 'checkCall' | 'controls'>,
    request: unknown,
  ) {
    const task = taskOf(request);
    if (TASKS[task.task].isPolled !== true && deps.controls === undefined) {
      throw new IllegalArgumentException(`the task ${task.task} is served over HTTP only`);
    }
    const isStopped = (): boolean => this.#isStopped;
    const isOfProgram = deps.checkCall !== undefined;
    const rests = isOfProgram ? TaskRests.join(deps.connection.service, isStopped) : null;
    const work = {
      isStopped,
      onProgress: (figures: WorkFigures) => (this.#figures = figures),
      ...(task.task === 'diff' && { onItem: (item: unknown) => this.#add(item) }),
      ...(rests !== null && { [RESTS]: rests }),
    };
    const run = (): Promise<unknown> =>
      runForCommand(deps.connection, task, { ...work, hasLeft: () => this.#hasLeft });
    this.#ended = deps.paths.checkTask(task).then(run);
    const end = (): void => {
      this.#isDone = true;
      rests?.leave(isStopped);
      this.#onReady?.();
    };
    this.#ended.then(end, end);
  }

  async #add(item: unknown): Promise<boolean> {
    if (this.#items.push(item) >= PAGE_ITEMS && !this.#isStopped) {
      this.#onReady?.();
      await new Promise<void>((resolve) => (this.#resume = resolve));
    }
    return !this.#isStopped;
  }

  /** Resolves when the task has ended, or has a full page of items. */
  async whenReady(): Promise<void> {
    if (this.#isDone || this.#items.length >= PAGE_ITEMS) return;
    await new Promise<void>((resolve) => (this.#onReady = resolve));
  }

  /** Returns the task's state, with the items since the last call. Throws the task's error. */
  async takeStep(): Promise<TaskStep> {
    const [figures, items] = [this.#figures, this.#items.splice(0)];
    this.#resume?.();
    if (items.length > 0) return { figures, items, isDone: false, result: undefined };
    return { figures, isDone: this.#isDone, result: this.#isDone ? await this.#ended : undefined };
  }

  /** Asks the task to stop. It undoes its partial work and fails with InterruptedIOException. */
  stop(): void {
    this.#isStopped = true;
    this.#resume?.();
  }

  /** As `stop`, when the client no longer waits for the task. */
  close(): void {
    this.#hasLeft = true;
    this.stop();
  }
}
