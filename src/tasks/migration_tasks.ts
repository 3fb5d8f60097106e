/** `cellar push` and `cellar pull` as tasks, so that they run where the store is open. */
import type { WorkOptions } from '../work/index.ts';
import type { EmbeddedConnection } from '../engine/index.ts';
import { cancelPush, pushStatus, pushStore } from '../migration/index.ts';
import { pullStatus, pullTables, unfollow } from '../migration/index.ts';
import type { Following, PeerOptions, PullOptions, PullReport } from '../migration/index.ts';
import type { PullStatus, PushOptions, PushReport, PushStatus } from '../migration/index.ts';
import { IllegalArgumentException, requireObject, requireText, shown } from '../model/index.ts';

export type MigrationTask =
  | { readonly task: 'push'; readonly url: string; readonly options: PushOptions }
  | { readonly task: 'push-status' }
  | { readonly task: 'push-cancel' }
  | { readonly task: 'pull'; readonly url: string; readonly options: PullOptions }
  | { readonly task: 'pull-status'; readonly options: PeerOptions }
  | { readonly task: 'unfollow'; readonly options: PeerOptions & { readonly force?: boolean } };

export interface MigrationResults {
  readonly push: PushReport;
  /** In a member, because a task that was interrupted returns null. */
  readonly 'push-status': { readonly push: PushStatus | null };
  readonly 'push-cancel': { readonly push: PushStatus | null };
  readonly pull: PullReport;
  readonly 'pull-status': PullStatus;
  readonly unfollow: { readonly following: Following | null };
}

const COPYING = {
  tables: 'object',
  replace: 'boolean',
  dryRun: 'boolean',
  bytesPerSecondMax: 'number',
  connection: 'object',
};

/** For each task, the type of each of its options. */
const OPTIONS: Readonly<Record<MigrationTask['task'], Readonly<Record<string, string>>>> = {
  push: { ...COPYING, cutover: 'boolean', transactionWaitMs: 'number' },
  'push-status': {},
  'push-cancel': {},
  pull: { ...COPYING, range: 'object', follow: 'string' },
  'pull-status': { url: 'string', connection: 'object' },
  unfollow: { url: 'string', connection: 'object', force: 'boolean' },
};

export const MIGRATION_KINDS: readonly string[] = Object.keys(OPTIONS);

export const isMigration = (task: { readonly task: string }): task is MigrationTask =>
  MIGRATION_KINDS.includes(task.task);

/** Runs the task. Throws what the task throws. */
export async function runMigration(
  store: EmbeddedConnection,
  task: MigrationTask,
  work: WorkOptions,
): Promise<MigrationResults[MigrationTask['task']]> {
  switch (task.task) {
    case 'push':
      return pushStore(store, task.url, { ...task.options, ...work });
    case 'push-status':
      return { push: pushStatus(store) };
    case 'push-cancel':
      return { push: await cancelPush(store) };
    case 'pull':
      return pullTables(store, task.url, { ...task.options, ...work });
    case 'pull-status':
      return pullStatus(store, { ...task.options, ...work });
    case 'unfollow':
      return { following: await unfollow(store, { ...task.options, ...work }) };
  }
}

/** Checks a task of one of `MIGRATION_KINDS` from outside. Throws IllegalArgumentException. */
export function migrationOf(value: Readonly<Record<string, unknown>>): MigrationTask {
  const { url, options = {} } = value;
  const task = value['task'] as MigrationTask['task'];
  if (task === 'push' || task === 'pull') requireText('url', url);
  requireObject(options, 'options');
  for (const [name, given] of Object.entries(options)) {
    const isTyped = given !== null && typeof given === OPTIONS[task][name];
    if (isTyped && (name !== 'tables' || Array.isArray(given))) continue;
    throw new IllegalArgumentException(`${task} does not take ${shown(given)} as option ${name}`);
  }
  return { task, url, options } as MigrationTask;
}
