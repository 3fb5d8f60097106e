/**
 * A command may have the folder's holder write a backup, export or fork for it. The holder may have
 * other mounts, such as a private /tmp. This file checks that the command sees the output.
 */
import { IoException, isBucketUrl } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { DataLayout, EXPORT_MANIFEST } from '../../storage/manifest/index.ts';
import { SNAPSHOTS } from '../../storage/rootdir/index.ts';
import type { Task, TaskResults } from './task_types.ts';

/** Returns null if the caller cannot tell, as for a bucket or a folder that only the holder may read. */
export async function exists({ fs }: Env, path: string): Promise<boolean | null> {
  if (isBucketUrl(path)) return null;
  return fs.stat(path).then(
    (stat) => stat !== null,
    () => null,
  );
}

/** Returns the paths that a finished task has created. */
function createdBy(task: Task, result: unknown): string[] {
  switch (task.task) {
    case 'fork':
      return [new DataLayout(task.dir).manifest];
    case 'backup':
      return [`${task.dest}/${(result as TaskResults['backup']).id}`];
    case 'export':
      return [`${(result as TaskResults['export']).dir ?? task.out}/${EXPORT_MANIFEST}`];
    case 'replay':
      return (result as TaskResults['replay']).cells > 0 && task.hfiles ? [task.hfiles] : [];
    case 'snapshot-export':
      return (result as TaskResults['snapshot-export']).map(
        ({ name }) => `${task.out}/${SNAPSHOTS}/${name}`,
      );
    default:
      return [];
  }
}

/**
 * Returns the result of `run`, in which the folder's holder runs the task; null if it was stopped.
 * Throws IoException if the holder has written a copy that this process does not see.
 */
export async function requireVisible<T>(env: Env, task: Task, run: () => Promise<T>): Promise<T> {
  // A fork needs an empty folder. If it succeeds although a store is there, it went elsewhere.
  const isOccupied = task.task === 'fork' && (await exists(env, createdBy(task, null)[0]!));
  const result = await run();
  for (const path of result === null ? [] : createdBy(task, result)) {
    if (isOccupied !== true && (await exists(env, path)) !== false) continue;
    throw new IoException(
      `the process that has the store open wrote ${path}, but not where this process sees that path: it has other mounts, such as a private /tmp. Name a folder that both see, or name a server by its URL if its path is meant`,
      path,
    );
  }
  return result;
}
