/** Checks and runs tasks by the table of task_table.ts. */
import { resolve } from 'node:path';
import type { RemoteConnection } from '../../client/index.ts';
import type { EmbeddedConnection } from '../../core/engine/index.ts';
import { invariant, isAbsolutePath, isBucketUrl, machineOf } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { IllegalArgumentException } from '../../base/model/index.ts';
import { parseCommon } from './parse.ts';
import type { Members } from './parse.ts';
import { TASKS } from './task_table.ts';
import type { TaskEntry } from './task_table.ts';
import type { Task, TaskKind, TaskResults, TaskWork } from './task_types.ts';

/** Runs a task on an open store. Its paths are on the disk of `env`. Throws what the task throws. */
export async function runTask<K extends TaskKind>(
  connection: EmbeddedConnection,
  task: Task<K> & { readonly task: K },
  work: TaskWork,
  env: Env = machineOf(connection.engine.env),
): Promise<TaskResults[K]> {
  const entry: TaskEntry<K> = TASKS[task.task];
  const implementation = 'run' in entry ? entry.run : entry.runAnywhere;
  const run = async (): Promise<TaskResults[K]> => implementation(connection, task, work, env);
  // A close has its own time limit for backups, and must not wait for this task.
  return task.task === 'backup-sync' ? run() : connection.engine.track(run);
}

/** As `runTask`, against a server or a cluster. The task must not need the engine. */
export async function runPortableTask<K extends TaskKind>(
  store: RemoteConnection,
  task: Task<K> & { readonly task: K },
  work: TaskWork,
  env: Env,
): Promise<TaskResults[K]> {
  const entry: TaskEntry<K> = TASKS[task.task];
  invariant('runAnywhere' in entry, 'a task on a remote store needs no engine');
  return entry.runAnywhere(store, task, work, env);
}

/** Returns a task that came from outside, after a check. Throws IllegalArgumentException. */
export function taskOf(value: unknown): Task {
  const given = (value ?? {}) as Members;
  const { task } = given;
  if (typeof task !== 'string' || !Object.hasOwn(TASKS, task)) {
    throw new IllegalArgumentException(`task is one of ${Object.keys(TASKS).join(', ')}`);
  }
  const members = TASKS[task as TaskKind].parse?.(given);
  mapPaths(given, (path, name) => {
    if (typeof path === 'string' && (isAbsolutePath(path) || isBucketUrl(path))) return path;
    throw new IllegalArgumentException(`${name} must be an absolute path on the server's machine`);
  });
  return { ...(members ?? parseCommon(given)), task } as Task;
}

/** Returns the task with each of its paths converted. */
function mapPaths(given: Members, convert: (path: unknown, name: string) => string): Members {
  const { task, hfiles, options } = given;
  const { folder } = TASKS[task as TaskKind];
  if (folder === undefined) return given;
  const path = given[folder];
  const isList = task === 'import' && Array.isArray(path);
  const since = task === 'export' ? (options as Members | null | undefined)?.['since'] : undefined;
  return {
    ...given,
    [folder]: isList ? path.map((one) => convert(one, folder)) : convert(path, folder),
    ...(hfiles !== undefined && { hfiles: convert(hfiles, 'hfiles') }),
    ...(since !== undefined && {
      options: { ...(options as Members), since: convert(since, 'since') },
    }),
  };
}

/** Returns the task with absolute paths, as `taskOf` requires. */
export function resolvePaths(task: Task): Task {
  const absolute = (path: string): string => (isBucketUrl(path) ? path : resolve(path));
  return mapPaths({ ...task }, (path) => absolute(path as string)) as Task;
}
