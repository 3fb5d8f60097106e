/** Exports, imports, backups, restores and forks that a Cellar server runs for its client. */
import { BACKUPS_CHECKS, checkedView } from '../../base/calls/index.ts';
import { requireObject } from '../../base/model/index.ts';
import type { TaskStep } from '../../protocol/cellar/index.ts';
import { withExportTimes } from '../../base/model/export_times.ts';
import type { Invoker } from './invoker.ts';

const SESSION = ['session'] as const;
const POLL_MS = 250;

/** The options that stay on the client, since they are code. */
interface Callbacks {
  readonly onProgress?: (figures: never) => void;
  readonly isStopped?: () => boolean;
  readonly logger?: unknown;
}

type FolderTask = <T>(folder: string, options?: Callbacks) => Promise<T>;

/** The methods of `backups`. `embedded/served.ts` gives them their public types. */
interface RemoteBackups extends Record<'create' | 'restore' | 'fork', FolderTask> {
  sync(): Promise<void>;
  export<T>(
    tables: readonly string[] | null,
    out: string,
    options?: Callbacks & { readonly since?: string },
  ): Promise<T>;
  import<T>(dir: string | readonly string[], options?: Callbacks): Promise<T>;
}

/** The invoker of each connection's `backups`, through which a command runs its other tasks. */
export const TASK_INVOKERS: WeakMap<object, Invoker> = new WeakMap();

/**
 * Runs a task on the server. The time limit applies to each poll, so a task may take any time.
 * Returns null if `onItem` has stopped the task by returning false.
 */
export async function runServerTask<T>(
  invoker: Invoker,
  task: object,
  given: Callbacks = {},
  onItem?: (item: never) => Promise<boolean>,
): Promise<T> {
  requireObject(given, 'options');
  const { onProgress, isStopped, ...options } = given;
  // The server writes to its own log.
  delete options.logger;
  const id = await invoker.write<string>(SESSION, 'taskOpen', { ...task, options });
  try {
    const waitMs = Math.min(invoker.limits.timeoutMs / 2, POLL_MS);
    for (;;) {
      const stop = isStopped?.() === true;
      const step = await invoker.write<TaskStep>(SESSION, 'taskNext', id, waitMs, stop);
      if (step.figures !== null) onProgress?.(step.figures as never);
      for (const item of step.items ?? [])
        if ((await onItem?.(item as never)) === false) return null as T;
      if (step.isDone) return step.result as T;
    }
  } finally {
    await invoker.release(id);
  }
}

/** Returns the methods. */
export function serverBackups(invoker: Invoker): RemoteBackups {
  const run = <T>(task: object, given?: Callbacks): Promise<T> => {
    const ask = (): Promise<T> => runServerTask(invoker, task, given);
    return invoker.folder?.requireVisible(task, ask) ?? ask();
  };
  const pathOf = (path: string): string => invoker.pathOf(path);
  const backups: RemoteBackups = {
    async export(tables, out, options = {}) {
      const sent = options && withExportTimes(options);
      return run(
        { task: 'export', tables, out: pathOf(out) },
        sent?.since === undefined ? sent : ({ ...sent, since: pathOf(sent.since) } as Callbacks),
      );
    },
    import: (dir, options) =>
      run(
        { task: 'import', dir: Array.isArray(dir) ? dir.map(pathOf) : pathOf(dir as string) },
        options,
      ),
    create: (dest, options) => run({ task: 'backup', dest: invoker.pathOf(dest) }, options),
    restore: (dest, options) => run({ task: 'restore', dest: invoker.pathOf(dest) }, options),
    sync: async () => void (await run({ task: 'backup-sync' })),
    fork: (dir, options) => run({ task: 'fork', dir: invoker.pathOf(dir) }, options),
  };
  const checked = checkedView(backups, BACKUPS_CHECKS, invoker.session.settings);
  TASK_INVOKERS.set(checked, invoker);
  return checked;
}
