/** Runs `admin.maintain` or a method of `backups` for a client that polls for progress and result. */
import type { WorkFigures } from '../../tools/work/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import { TASKS, runTask, taskOf } from '../../tools/tasks/index.ts';
import type { ServerDependencies } from '../rpc/service.ts';

export class PolledTask {
  /** Settles as the task does. Rejects with AccessDeniedException for a path that is not allowed. */
  readonly ended: Promise<{ readonly result: unknown }>;
  figures: WorkFigures | null = null;
  #isStopped = false;

  /** Starts the task. Throws IllegalArgumentException for another kind or a relative path. */
  constructor(
    { connection, paths }: Pick<ServerDependencies, 'connection' | 'paths'>,
    request: unknown,
  ) {
    const task = taskOf(request);
    if (TASKS[task.task].isPolled !== true) {
      throw new IllegalArgumentException(`the task ${task.task} is served over HTTP only`);
    }
    this.ended = paths.checkTask(task).then(async () => ({
      result: await runTask(connection, task, {
        isStopped: () => this.#isStopped,
        onProgress: (figures) => (this.figures = figures),
      }),
    }));
    // The client may be gone before it polls.
    this.ended.catch(() => undefined);
  }

  /** Asks the task to stop. It undoes its partial work and fails with InterruptedIOException. */
  close(): void {
    this.#isStopped = true;
  }
}
