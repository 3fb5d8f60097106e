/** Runs a task on any target: in this process, or on the server through its task route. */
import { plainOf, richOf } from '../../codec/index.ts';
import { InterruptedIOException } from '../../work/index.ts';
import type { WorkFigures } from '../../work/index.ts';
import type { RemoteConnection } from '../../client/index.ts';
import { ApiException, NoAnswerException } from '../../client/txn/index.ts';
import type { ApiClient } from '../../client/txn/index.ts';
import { EmbeddedConnection } from '../../engine/index.ts';
import { isPortable, resolvePaths, runPortableTask, runTask } from '../../tasks/index.ts';
import type { PortableTask, Task, TaskResults, TaskWork } from '../../tasks/index.ts';
import { UsageError } from '../runtime/context.ts';
import type { CliContext, StoreAccess } from '../runtime/context.ts';
import { apiOf, withTarget } from './target.ts';
import type { Target, TargetOptions } from './target.ts';
import { guarded, quietProgress, workProgress } from '../runtime/work_progress.ts';
import type { WorkProgress } from '../runtime/work_progress.ts';

/** Takes each item of a read or a diff; false stops the task. Clear `progress` before printing. */
export type TaskItem = (
  item: Parameters<NonNullable<TaskWork['onItem']>>[0],
  progress: WorkProgress,
) => Promise<boolean>;

const USE_SNAPSHOTS = 'use cellar snapshot, or cellar export and import';
const NAME_THE_STORE = 'give the Cellar store as --data or --server, and the cluster as URL';

/** The tasks that need Cellar's engine: the command of each, and what to use on Apache HBase. */
const ENGINE_TASKS: Readonly<
  Record<Exclude<Task['task'], PortableTask['task']>, readonly [string, string]>
> = {
  backup: ['backup', USE_SNAPSHOTS],
  'backup-owner': ['backup', USE_SNAPSHOTS],
  'backup-sync': ['backup', USE_SNAPSHOTS],
  'vacuum-plan': ['vacuum', 'use cellar compact --major'],
  maintain: ['maintain', 'use cellar compact --major'],
  reconcile: ['backup', USE_SNAPSHOTS],
  restore: ['restore', USE_SNAPSHOTS],
  fork: ['fork', 'use cellar snapshot clone'],
  'snapshot-export': ['snapshot export', "use HBase's ExportSnapshot"],
  replay: ['wal replay', "use HBase's WALPlayer"],
  archive: ['wal archive', 'set hbase.master.logcleaner.ttl'],
  diff: ['diff', 'use cellar scan --raw --time-range'],
  push: ['push', NAME_THE_STORE],
  'push-status': ['push', NAME_THE_STORE],
  'pull-status': ['pull', NAME_THE_STORE],
  'push-cancel': ['push', NAME_THE_STORE],
  pull: ['pull', NAME_THE_STORE],
  unfollow: ['pull', NAME_THE_STORE],
  check: ['check', 'use hbck'],
};

/**
 * Returns the result of a task, which may be built once the target is open; null after Ctrl-C.
 * Throws what the task and `withTarget` throw.
 */
export function runOrAsk<T extends Task>(
  context: CliContext,
  flags: TargetOptions,
  given: T | ((target: Target) => Promise<T>),
  verb: string,
  access?: StoreAccess,
  onItem?: TaskItem,
): Promise<TaskResults[T['task']] | null> {
  const run = async (target: Target): Promise<TaskResults[T['task']] | null> => {
    const task = typeof given === 'function' ? await given(target) : given;
    // A read prints its rows as they come, so there is no room for a bar.
    const progress = task.task === 'read' ? quietProgress(context) : workProgress(context, verb);
    const items = onItem === undefined ? {} : { onItem: (item: Item) => onItem(item, progress) };
    const work = { ...progress.options, ...items };
    const done = guarded(context, progress, () => runOn(target, task, work, context));
    return done as Promise<TaskResults[T['task']] | null>;
  };
  return withTarget(context, flags, run, access);
}

type Item = Parameters<TaskItem>[0];
type RunningWork = TaskWork & WorkProgress['options'];

async function runOn(
  target: Target,
  task: Task,
  work: RunningWork,
  context: CliContext,
): Promise<unknown> {
  if (target.kind === 'folder') {
    const { store } = target;
    if (!(store instanceof EmbeddedConnection)) throw new UsageError('this works on a data folder');
    return runTask(store, task, work, context.io.env);
  }
  if (target.kind === 'http') return ask(target.api, task, work);
  if (isPortable(task)) return runRemotely(target.store, task, work, context);
  return ask(await apiOf(target, ...ENGINE_TASKS[task.task]), task, work);
}

/** Ctrl-C also ends a call that is waiting for a server. */
async function runRemotely(
  store: RemoteConnection,
  task: PortableTask,
  work: TaskWork,
  { io }: CliContext,
): Promise<unknown> {
  const stop = new AbortController();
  const release = io.onInterrupt(() => stop.abort(new InterruptedIOException('interrupted')));
  try {
    return await runPortableTask(store.withOptions({ signal: stop.signal }), task, work, io.env);
  } catch (error) {
    // A write in flight reports an unknown outcome instead of the signal's reason.
    throw stop.signal.aborted ? stop.signal.reason : error;
  } finally {
    release();
  }
}

/** Returns null if `onItem` stopped the task. Throws the task's error as an ApiException. */
async function ask(client: ApiClient, task: Task, work: RunningWork): Promise<unknown> {
  const stop = new AbortController();
  // The server has another working directory.
  const body = plainOf(resolvePaths(task)) as Readonly<Record<string, unknown>>;
  for await (const line of client.postLines('/api/admin/tasks', body, stop.signal)) {
    const answer = JSON.parse(line) as Readonly<Record<string, unknown>>;
    if ('progress' in answer) work.onProgress(answer['progress'] as WorkFigures);
    // Leaving the loop hangs up.
    if ('item' in answer && (await work.onItem?.(richOf(answer['item']) as Item)) === false) {
      return null;
    }
    if ('result' in answer) return richOf(answer['result']);
    if ('error' in answer) {
      const { error, message, retryable } = answer;
      throw new ApiException(String(error), String(message), 500, retryable === true);
    }
    if (!work.isStopped()) continue;
    stop.abort();
    throw new InterruptedIOException('interrupted');
  }
  throw new NoAnswerException(`${client.url}: the response was cut off`);
}
