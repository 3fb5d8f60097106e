/** `admin.maintain` or a method of `backups`, run for a client, which polls for its progress and its result. */
import type { WorkFigures } from '../../work/index.ts';
import { IllegalArgumentException } from '../../model/index.ts';
import { runTask, taskOf } from '../../tasks/index.ts';
import type { ServerDependencies } from '../rpc/service.ts';

const KINDS: ReadonlySet<string> = new Set([
  'export',
  'import',
  'backup',
  'backup-sync',
  'restore',
  'fork',
  'maintain',
]);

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
    if (!KINDS.has(task.task)) {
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
