/** The calls by which a client starts a task, such as a backup, and polls it. */
import type { Peer } from '../../io/index.ts';
import type { TaskStep } from '../../protocol/cellar/index.ts';
import { WAIT_MS_MAX } from './session_resources.ts';
import type { SessionDependencies, SessionResources } from './session_resources.ts';
import { PolledTask } from './task.ts';

export class TaskCalls {
  readonly #deps: SessionDependencies;
  readonly #resources: SessionResources;
  readonly #session: { readonly client: Partial<Peer> };

  constructor(
    deps: SessionDependencies,
    resources: SessionResources,
    session: { readonly client: Partial<Peer> },
  ) {
    this.#deps = deps;
    this.#resources = resources;
    this.#session = session;
  }

  taskOpen(request: unknown): string {
    const id = this.#resources.newId('task');
    const paths = this.#deps.paths.of(this.#session.client);
    this.#resources.keep(id, new PolledTask({ ...this.#deps, paths }, request));
    return id;
  }

  /** Waits at most `waitMs` for the task to end or to fill a page of items. Throws the task's error. */
  async taskNext(id: string, waitMs: number, stop: boolean): Promise<TaskStep> {
    const task = this.#resources.find<PolledTask>('task', id);
    if (stop) task.stop();
    await this.#resources.within(task.whenReady(), Math.min(waitMs, WAIT_MS_MAX));
    return task.takeStep();
  }
}
