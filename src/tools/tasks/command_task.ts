/**
 * Runs a task for a command in another process. A folder of backups that stops responding must not
 * take this process's threads for files, nor keep its store from closing.
 */
import type { EmbeddedConnection } from '../../core/engine/index.ts';
import { RealFs, isBucketUrl, overriding } from '../../io/index.ts';
import type { Env, FileSystem } from '../../io/index.ts';
import { CallLimit, TargetIo } from '../backup/index.ts';
import { InterruptedIOException } from '../work/index.ts';
import { TASKS, scheduleOf } from './task_table.ts';
import type { Task, TaskWork } from './task_types.ts';
import { runTask } from './tasks.ts';

/** A backup that must end gets one to two such periods to remove its draft from a healthy disk. */
const UNDO_MS = 1_500;

const LIMITS = new WeakMap<object, CallLimit>();

/** Returns the limit of all commands. The stores on real disks share the threads of the process. */
function limitOf(fs: FileSystem): CallLimit {
  const key = fs instanceof RealFs ? RealFs : fs;
  if (!LIMITS.has(key)) LIMITS.set(key, new CallLimit());
  return LIMITS.get(key)!;
}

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
  const { fs, timers } = engine.env;
  // Automatic backups have a limit of their own, and both together must leave a thread.
  const automatic = scheduleOf(connection)?.settings.to;
  const isSerial = automatic !== undefined && !isBucketUrl(automatic);
  const access = new TargetIo(engine.env, engine.layout.dir, limitOf(fs)).access(
    'command',
    isSerial,
  );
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
