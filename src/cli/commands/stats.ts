/** `cellar stats`: statistics of the store, its files or its regions. */
import type { Command } from 'commander';
import { isOnHBase } from '../../base/model/index.ts';
import type { BackupStatus, PendingTransactions, StoreStatus } from '../../base/model/index.ts';
import type { CliContext } from '../runtime/context.ts';
import { fileLines } from './files.ts';
import { describeChore, describeDiskUse } from './space/maintain.ts';
import { regionLines } from './region.ts';
import { clusterCounts, requireCellar } from '../targets/hbase.ts';
import { targetCommand, withStore } from '../targets/target.ts';
import type { TargetOptions } from '../targets/target.ts';

/** Adds the command to the program. */
export function addStatsCommand(program: Command, context: CliContext): void {
  targetCommand(program, 'stats', 'reader')
    .description('print statistics of the store, its files or its regions')
    .option('--files', 'each store and history file: size, level, rows, timestamps, commits, flags')
    .option('--regions', 'each region: borders, files, references, history, memory, load')
    .action(async (_: unknown, command: Command) => {
      const flags = command.optsWithGlobals<
        TargetOptions & { files?: boolean; regions?: boolean }
      >();
      await withStore(context, flags, async (store, printer) => {
        if (flags.files === true) {
          const cellar = requireCellar(store, 'stats --files', 'use stats --regions');
          for (const file of await cellar.files()) printer.either({ ...file }, fileLines(file));
          return;
        }
        if (flags.regions === true) {
          for (const region of await store.regions()) {
            printer.either({ ...region }, regionLines(region));
          }
          return;
        }
        if (isOnHBase(store)) {
          const counts = await clusterCounts(store);
          return printer.either({ ...counts }, figureLines(Object.entries(counts)));
        }
        const status = await store.status();
        printer.either({ ...status }, statusLines(status));
      });
    });
}

const figureLines = (figures: readonly [string, unknown][]): string[] =>
  figures.map(([name, figure]) => `${name.padEnd(20)} ${String(figure)}`);

function pendingLines(pending: PendingTransactions | undefined): [string, unknown][] {
  if (pending === undefined) return [];
  const { open, prepared, oldestPreparedMs, damage } = pending;
  const age = oldestPreparedMs === null ? '' : `, the oldest for ${oldestPreparedMs / 1000} s`;
  const counts: [string, unknown] = ['transactions', `${open} open, ${prepared} prepared${age}`];
  return damage === undefined ? [counts] : [counts, ['', `refused: ${damage}`]];
}

function backupLines(backup: BackupStatus | undefined): [string, unknown][] {
  if (backup === undefined) return [];
  const { to, restorableUntilMs: untilMs, warnings } = backup;
  return [
    ['backups', to],
    ['restorable until', untilMs === null ? '(no backup)' : new Date(untilMs).toISOString()],
    ...warnings.map((warning): [string, unknown] => ['backup warning', warning]),
  ];
}

/** One figure a line. */
export function statusLines(status: StoreStatus): string[] {
  const figures: [string, unknown][] = [
    ['data', status.data ?? '(in memory)'],
    ['durability', status.durability],
    ['read point', status.readPoint],
    ['durable point', status.durablePoint],
    ['tables', status.tables],
    ['regions', status.regions],
    ['memstore cells', status.memstoreCells],
    ['memstore bytes', `${status.memstoreHeapBytes} of ${status.memstoreLimitBytes}`],
    ['log bytes on disk', status.logBytes],
    ...status.disk.map((use): [string, unknown] => [`disk: ${use.kind}`, describeDiskUse(use)]),
    ...status.chores.map((chore): [string, unknown] => ['maintenance due', describeChore(chore)]),
    ...pendingLines(status.transactions),
    ...backupLines(status.backup),
    ...Object.entries(status.counters),
    ...(status.fatal === null ? [] : ([['fatal', status.fatal]] as [string, unknown][])),
  ];
  return figureLines(figures);
}
