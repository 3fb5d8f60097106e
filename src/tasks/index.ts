/** Serializable jobs that the command line and the HTTP API share. */
export { managerOf, syncBackups, resolvePaths, runTask, taskOf } from './tasks.ts';
export type { Task, TaskResults, TaskWork } from './task_types.ts';
export { isPortable, runPortableTask } from './portable_tasks.ts';
export type { PortableTask } from './portable_tasks.ts';
export { checkLines, engineLines } from './check_task.ts';
export type { CheckLine } from './check_task.ts';
export { resultsOf } from './read_task.ts';
export type { ReadReport, ReadRows, ReadTask } from './read_task.ts';
