/**
 * A command's own look at the folder that its task writes. The process that writes it may have other
 * mounts, and should not be the one that waits for a dead file server.
 */
import { IoException, isBucketUrl } from '../../io/index.ts';
import { DataLayout } from '../../storage/manifest/index.ts';
import { SNAPSHOTS } from '../../storage/rootdir/index.ts';
import { resolvePaths } from '../../tools/tasks/index.ts';
import type { Task, TaskResults } from '../../tools/tasks/index.ts';
import type { CliContext } from '../runtime/context.ts';
import type { Target, TargetOptions } from './target.ts';

/**
 * Resolves when the disk of `path` responds. A job calls it before it takes or asks the store, so that
 * a dead disk stops only the job.
 */
export async function awaitDisk(
  context: CliContext,
  { server }: TargetOptions,
  path: string,
): Promise<void> {
  // With --server, the path is on the server's machine.
  if (server === undefined) await exists(context, path);
}

/** Returns null if the command cannot tell, as for a bucket or a folder that only the holder may read. */
async function exists({ io }: CliContext, path: string): Promise<boolean | null> {
  if (isBucketUrl(path)) return null;
  return io.env.fs.stat(path).then(
    (stat) => stat !== null,
    () => null,
  );
}

/** Returns the paths that a finished task has created. */
function createdBy(task: Task, result: unknown): string[] {
  if (task.task === 'fork') return [new DataLayout(task.dir).manifest];
  if (task.task === 'backup') return [`${task.dest}/${(result as TaskResults['backup']).id}`];
  if (task.task !== 'snapshot-export') return [];
  const snapshots = result as TaskResults['snapshot-export'];
  return snapshots.map(({ name }) => `${task.out}/${SNAPSHOTS}/${name}`);
}

/**
 * Returns the result of `run`, in which the folder's holder runs the task. Throws IoException if a
 * program has written a backup, fork or snapshot that the command does not see. Beside a server or
 * `openShared` that is a warning, because the operator may mean the holder's path.
 */
export async function requireVisible<T>(
  context: CliContext,
  holder: Target,
  given: Task,
  run: () => Promise<T>,
): Promise<T> {
  const task = resolvePaths(given);
  // A fork needs an empty folder. If it succeeds although a store is there, it went elsewhere.
  const isOccupied = task.task === 'fork' && (await exists(context, createdBy(task, null)[0]!));
  const result = await run();
  for (const path of result === null ? [] : createdBy(task, result)) {
    if (isOccupied !== true && (await exists(context, path)) !== false) continue;
    const message = `the process that has the store open wrote ${path}, but not where this command sees that path: it has other mounts, such as a private /tmp, so name a folder that both see`;
    if (holder.kind === 'rpc' && holder.programApi !== undefined)
      throw new IoException(message, path);
    context.warn(message);
    break;
  }
  return result;
}
