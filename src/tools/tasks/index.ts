/** Serializable jobs that the command line and the HTTP API share. */
export { resolvePaths, runPortableTask, runTask, taskOf } from './tasks.ts';
export { membersOfTask } from './task_types.ts';
export { runForCommand } from './command_task.ts';
export { exists, requireVisible } from './visible.ts';
export { TASKS, managerOf, syncBackups } from './task_table.ts';
export type { Task, TaskResults, TaskWork } from './task_types.ts';
export { checkLines, engineLines } from './check_task.ts';
export type { CheckLine } from './check_task.ts';
export { resultsOf } from './read_task.ts';
