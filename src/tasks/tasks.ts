/** Runs a task on an open store, and checks a task that came from outside. */
import { resolve } from 'node:path';
import type { BackupSchedule } from '../backup/index.ts';
import {
  BackupException,
  createBackup,
  describeOwner,
  keepLog,
  reconcile,
  restoreIntoServer,
  summaryOf,
} from '../backup/index.ts';
import {
  diffMoments,
  exportSnapshot,
  forkStore,
  replayInto,
  replayToHFiles,
  withLogSource,
} from '../transfer/index.ts';
import { Work, scanBytes } from '../work/index.ts';
import type { ReplayReport } from '../transfer/index.ts';
import type { EmbeddedConnection } from '../engine/index.ts';
import { isAbsolutePath, isBucketUrl, machineOf } from '../io/index.ts';
import type { Env } from '../io/index.ts';
import { IllegalArgumentException, requireText } from '../model/index.ts';
import type { AsOf, ExplainTarget } from '../model/index.ts';
import { TransactionManager } from '../txn/index.ts';
import { checkServer } from './check_task.ts';
import { MIGRATION_KINDS, isMigration, migrationOf, runMigration } from './migration_tasks.ts';
import { isPortable, runPortableTask } from './portable_tasks.ts';
import { snapshotActionOf } from './snapshot_task.ts';
import type { Task, TaskResults, TaskWork } from './task_types.ts';

/** Does the work on an open store; exports go to, and imports come from, the files of `env`. Throws what it throws. */
export function runTask<T extends Task>(
  connection: EmbeddedConnection,
  task: T,
  work: TaskWork,
  env?: Env,
): Promise<TaskResults[T['task']]>;
export async function runTask(
  connection: EmbeddedConnection,
  task: Task,
  work: TaskWork,
  env: Env = machineOf(connection.server.env),
): Promise<TaskResults[keyof TaskResults]> {
  // A close has its own limit for backups, and must not wait for this one.
  if (task.task === 'backup-sync') return syncBackups(connection).then(() => null);
  return connection.server.track(() => run(connection, task, work, env));
}

async function run(
  connection: EmbeddedConnection,
  task: Exclude<Task, { readonly task: 'backup-sync' }>,
  work: TaskWork,
  env: Env,
): Promise<TaskResults[keyof TaskResults]> {
  const engine = connection.server;
  if (isPortable(task)) return runPortableTask(connection, task, work, env);
  if (isMigration(task)) return runMigration(connection, task, work);
  switch (task.task) {
    case 'backup':
      return summaryOf(await createBackup(engine, task.dest, { ...task.options, ...work }));
    case 'restore':
      return restoreIntoServer(
        engine,
        task.dest,
        { ...task.options, ...work },
        managerOf(connection),
      );
    case 'fork':
      return forkStore(engine, task.dir, { ...task.options, ...work });
    case 'snapshot-export':
      return exportSnapshot(engine, env, task.snapshot, task.out, work);
    case 'replay':
      return replay(connection, task, work, env);
    case 'archive':
      return keepLog(engine, task.keep);
    case 'diff':
      return diff(connection, task, work, env);
    case 'check':
      return checkServer(engine, managerOf(connection), { ...task.options, ...work });
    case 'maintain': {
      const { onProgress = () => undefined, isStopped = () => false } = work;
      return connection.admin.maintain({ ...task.options, onProgress, isStopped });
    }
    case 'vacuum-plan':
      return engine.vacuum.preview(task.table);
    case 'backup-owner':
      return describeOwner(engine, task.dest);
    case 'reconcile':
      await reconcile(engine, task.dest);
      await engine.archive.prune();
      return null;
  }
}

/** Resolves when the automatic backups have all earlier commits. Throws BackupException. */
export async function syncBackups(connection: EmbeddedConnection): Promise<void> {
  const { backupSchedule } = connection as { readonly backupSchedule?: BackupSchedule | null };
  if (backupSchedule) return backupSchedule.sync();
  throw new BackupException(
    "this store takes no automatic backups: open it with the option 'backup'",
  );
}

/** That of the connection, if it takes transactions. */
export function managerOf(connection: EmbeddedConnection): TransactionManager | null {
  const { transactions } = connection as { readonly transactions?: unknown };
  return transactions instanceof TransactionManager ? transactions : null;
}

function replay(
  connection: EmbeddedConnection,
  { src, hfiles, options }: Extract<Task, { readonly task: 'replay' }>,
  work: TaskWork,
  env: Env,
): Promise<ReplayReport> {
  const all = { ...options, ...work };
  return withLogSource(env, src, connection.server, (source) =>
    hfiles === undefined
      ? replayInto(source, connection, all)
      : replayToHFiles(source, env, hfiles, all),
  );
}

async function diff(
  connection: EmbeddedConnection,
  { table, from, to, options }: Extract<Task, { readonly task: 'diff' }>,
  { onItem, ...rest }: TaskWork,
  env: Env,
): Promise<TaskResults['diff']> {
  const work = new Work(env, rest);
  work.bytesTotal = 2 * scanBytes(connection, [table]);
  // One moment for the whole comparison.
  const until = to === 'now' ? await connection.tso() : to;
  let count = 0;
  for await (const found of diffMoments(connection, table, from, until, { ...options, work })) {
    count++;
    if ((await onItem?.(found)) === false) break;
  }
  return { count };
}

const KINDS: ReadonlySet<string> = new Set([
  'export',
  'import',
  'backup',
  'restore',
  'fork',
  'replay',
  'archive',
  'diff',
  'check',
  'explain',
  'read',
  'snapshot',
  'snapshot-export',
  'maintain',
  'vacuum-plan',
  'backup-owner',
  'backup-sync',
  'reconcile',
  ...MIGRATION_KINDS,
]);

/** Checks what came from outside: kind and paths; options are checked by the work itself. Throws IllegalArgumentException. */
export function taskOf(value: unknown): Task {
  const task = value as Readonly<Record<string, unknown>> | null;
  const kind = task?.['task'];
  if (typeof kind !== 'string' || !KINDS.has(kind)) {
    throw new IllegalArgumentException(`task is one of ${[...KINDS].join(', ')}`);
  }
  if (MIGRATION_KINDS.includes(kind)) return migrationOf(task!);
  if (kind === 'explain') return explainOf(task!);
  if (kind === 'check') return { task: kind, options: task!['options'] ?? {} };
  if (kind === 'read') return readOf(task!);
  if (kind === 'diff') return diffOf(task!);
  if (kind === 'archive') return archiveOf(task!);
  if (kind === 'snapshot') return { task: kind, action: snapshotActionOf(task!['action']) };
  if (kind === 'vacuum-plan') requireText('table', task!['table']);
  if (kind === 'snapshot-export' && typeof task!['snapshot'] !== 'string') {
    throw new IllegalArgumentException('snapshot must be a name');
  }
  for (const name of pathMembers(task!)) {
    const path = task![name];
    if (typeof path === 'string' && (isAbsolutePath(path) || isBucketUrl(path))) continue;
    throw new IllegalArgumentException(`${name} must be an absolute path on the server's machine`);
  }
  const { tables = null } = task!;
  if (
    tables !== null &&
    !(Array.isArray(tables) && tables.every((name) => typeof name === 'string'))
  ) {
    throw new IllegalArgumentException('tables must be a list of names, or null for all');
  }
  const options = task!['options'] ?? {};
  if (typeof options !== 'object') throw new IllegalArgumentException('options must be an object');
  return { ...task, tables, options } as object as Task;
}

/** For each task that has a folder, the member that names it. */
const FOLDERS: Readonly<Record<string, string>> = {
  export: 'out',
  'snapshot-export': 'out',
  import: 'dir',
  fork: 'dir',
  replay: 'src',
  backup: 'dest',
  restore: 'dest',
  'backup-owner': 'dest',
  reconcile: 'dest',
};

function pathMembers({ task, hfiles }: Readonly<Record<string, unknown>>): string[] {
  const folder = FOLDERS[task as string];
  return folder === undefined ? [] : hfiles === undefined ? [folder] : [folder, 'hfiles'];
}

/** Returns the task with absolute paths, as `taskOf` requires. */
export function resolvePaths(task: Task): Task {
  const members: Record<string, unknown> = { ...task };
  for (const name of pathMembers(members)) {
    const path = members[name] as string;
    if (!isBucketUrl(path)) members[name] = resolve(path);
  }
  return members as Task;
}

function archiveOf({ keep = null }: Readonly<Record<string, unknown>>): Task {
  if (keep !== null && typeof keep !== 'boolean') {
    throw new IllegalArgumentException('keep must be true, false or null');
  }
  return { task: 'archive', keep };
}

function diffOf(task: Readonly<Record<string, unknown>>): Task {
  const { table, from, to = 'now', options = {} } = task;
  if (typeof table !== 'string') throw new IllegalArgumentException('table must be a name');
  if (!isMoment(from) || !isMoment(to)) {
    throw new IllegalArgumentException("from and to must be TSOs, times or 'now'");
  }
  if (typeof options !== 'object' || options === null) {
    throw new IllegalArgumentException('options must be an object');
  }
  return { task: 'diff', table, from, to, options };
}

/** The table's name and which of the three; the read itself is checked where it is done. */
function readOf(task: Readonly<Record<string, unknown>>): Task {
  const { table, get, scan, count, options } = task;
  if (typeof table !== 'string') throw new IllegalArgumentException('table must be a name');
  const types = task['types'] === true ? { types: true } : {};
  if (get instanceof Uint8Array) {
    return { task: 'read', table, get, options: options ?? {}, ...types };
  }
  if (typeof scan === 'object' && scan !== null) return { task: 'read', table, scan, ...types };
  if (typeof count === 'object' && count !== null) return { task: 'read', table, count };
  throw new IllegalArgumentException('a read is a get of bytes, a scan or a count with options');
}

const isMoment = (value: unknown): value is AsOf =>
  value === 'now' || typeof value === 'bigint' || value instanceof Date;

/** The table's name; the read itself is checked by `explain`. */
function explainOf({ table, target }: Readonly<Record<string, unknown>>): Task {
  if (typeof table !== 'string') throw new IllegalArgumentException('table must be a name');
  return { task: 'explain', table, target: target as ExplainTarget };
}
