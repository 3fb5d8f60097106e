/**
 * Runs a task for a command in another process. If a backup's folder hangs, as a dead network mount
 * does, the task must neither use up this process's file I/O threads nor keep its store from
 * closing.
 */
import type { EmbeddedConnection } from '../../core/engine/index.ts';
import { overriding } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import { TargetIo } from '../backup/index.ts';
import { InterruptedIOException } from '../common/index.ts';
import { TASKS } from './task_table.ts';
import type { Task, TaskWork } from './task_types.ts';
import { runTask } from './tasks.ts';

/** A backup that must end gets one to two such periods to remove its draft from a healthy disk. */
const UNDO_MS = 1_500;

/**
 * As `runTask`. A task on a folder of backups is stopped once the command has left or the store
 * closes. It then throws InterruptedIOException within seconds, even if its calls hang.
 */
export async function runForCommand(
  connection: EmbeddedConnection,
  task: Task,
  { hasLeft, ...work }: TaskWork & { readonly hasLeft: () => boolean },
  env?: Env,
): Promise<unknown> {
  if (TASKS[task.task].limitsCalls !== true) return runTask(connection, task, work, env);
  const { engine } = connection;
  const { timers } = engine.env;
  const { dest } = task as Task<'backup'>;
  const access = new TargetIo(engine.env, engine.layout.dir, dest).access('command');
  const mustEnd = (): boolean => hasLeft() || engine.isClosed;
  const watch = (): void => {
    const abandon = (): void => access.abandon('the command has left, or the store is closing');
    timer = timers.after(UNDO_MS, mustEnd() ? abandon : watch);
  };
  let timer = timers.after(UNDO_MS, watch);
  const guarded = overriding(connection, { engine: overriding(engine, { env: access.env }) });
  const isStopped = (): boolean => work.isStopped?.() === true || mustEnd();
  try {
    return await runTask(guarded, task, { ...work, isStopped }, env);
  } catch (error) {
    throw access.isStopped() ? new InterruptedIOException('interrupted') : error;
  } finally {
    timer.cancel();
  }
}
