/** The tasks that need only a connection, and so also run against a server or a cluster. */
import { exportTables, importTables } from '../transfer/index.ts';
import { notOnHBase } from '../client/index.ts';
import type { RemoteConnection } from '../client/index.ts';
import type { Env } from '../io/index.ts';
import { isOnHBase } from '../model/index.ts';
import type { Connection } from '../model/index.ts';
import { readFor } from './read_task.ts';
import { snapshotFor } from './snapshot_task.ts';
import type { Task, TaskResults, TaskWork } from './task_types.ts';

const PORTABLE = ['export', 'import', 'read', 'snapshot', 'explain'] as const;

export type PortableTask = Extract<Task, { readonly task: (typeof PORTABLE)[number] }>;

export const isPortable = (task: Task): task is PortableTask =>
  PORTABLE.some((kind) => kind === task.task);

/** Runs the task in this process, with the files of `env`. Throws what the task throws. */
export async function runPortableTask(
  store: Connection | RemoteConnection,
  task: PortableTask,
  work: TaskWork,
  env: Env,
): Promise<TaskResults[PortableTask['task']]> {
  switch (task.task) {
    case 'export':
      return exportTables(store, env, task.tables, task.out, { ...task.options, ...work });
    case 'import':
      return importTables(store, env, task.dir, { ...task.options, ...work });
    case 'read':
      return readFor(store, task.table, task, work, env);
    case 'snapshot':
      return snapshotFor(store, task.action);
    case 'explain':
      if (isOnHBase(store)) {
        throw notOnHBase('explain', "use HBase's scan metrics and slow log");
      }
      return store.table(task.table).explain(task.target);
  }
}
