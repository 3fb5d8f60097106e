/** Tasks and their results. In JSON, 64-bit numbers, bytes and times are objects (`plainOf`). */
import type {
  BackupOptions,
  BackupOwner,
  BackupSummary,
  LogKeeping,
  RestoreOptions,
  RestoreReport,
} from '../backup/index.ts';
import type {
  DiffOptions,
  Difference,
  ExportManifest,
  ExportOptions,
  ExportedSnapshot,
  ForkOptions,
  ForkReport,
  ImportOptions,
  ImportedTable,
  ReplayOptions,
  ReplayReport,
} from '../transfer/index.ts';
import type { VacuumPlan } from '../engine/index.ts';
import type { WorkOptions } from '../work/index.ts';
import type {
  AsOf,
  ExplainTarget,
  MaintainOptions,
  MaintainResult,
  PortableSnapshot,
  ReadExplanation,
  SnapshotDescription,
} from '../model/index.ts';
import type { CheckLine } from './check_task.ts';
import type { MigrationResults, MigrationTask } from './migration_tasks.ts';
import type { ReadReport, ReadRows, ReadTask } from './read_task.ts';
import type { SnapshotAction } from './snapshot_task.ts';

export type Task =
  | MigrationTask
  | {
      readonly task: 'export';
      readonly tables: readonly string[] | null;
      readonly out: string;
      readonly options: ExportOptions;
    }
  | { readonly task: 'import'; readonly dir: string; readonly options: ImportOptions }
  | { readonly task: 'backup'; readonly dest: string; readonly options: BackupOptions }
  | { readonly task: 'restore'; readonly dest: string; readonly options: RestoreOptions }
  | { readonly task: 'fork'; readonly dir: string; readonly options: ForkOptions }
  | {
      readonly task: 'replay';
      readonly src: string;
      /** A folder for HFiles, instead of tables of the store. */
      readonly hfiles?: string;
      readonly options: ReplayOptions;
    }
  /** Keeps the log from now on (true), or no longer (false); null: as it is. */
  | { readonly task: 'archive'; readonly keep: boolean | null }
  | {
      readonly task: 'diff';
      readonly table: string;
      readonly from: AsOf;
      readonly to: AsOf;
      readonly options: Pick<DiffOptions, 'raw' | 'versions'>;
    }
  | { readonly task: 'check'; readonly options: Pick<WorkOptions, 'bytesPerSecondMax'> }
  | { readonly task: 'explain'; readonly table: string; readonly target: ExplainTarget }
  | ({ readonly task: 'read'; readonly table: string } & ReadTask)
  | { readonly task: 'snapshot'; readonly action: SnapshotAction }
  | { readonly task: 'snapshot-export'; readonly snapshot: string; readonly out: string }
  | { readonly task: 'maintain'; readonly options: Pick<MaintainOptions, 'dryRun'> }
  | { readonly task: 'vacuum-plan'; readonly table: string }
  /** Names the store and its backups in this folder, to limit a prune to them. */
  | { readonly task: 'backup-owner'; readonly dest: string }
  /** Waits until the automatic backups have all earlier commits. */
  | { readonly task: 'backup-sync' }
  /** Backups in this folder were deleted: the log that only they needed may go. */
  | { readonly task: 'reconcile'; readonly dest: string };

export interface TaskResults extends MigrationResults {
  readonly export: ExportManifest;
  readonly import: readonly ImportedTable[];
  readonly backup: BackupSummary;
  readonly restore: RestoreReport;
  readonly fork: ForkReport;
  readonly replay: ReplayReport;
  readonly archive: LogKeeping;
  /** The count of differences, each of which was an item. */
  readonly diff: { readonly count: number };
  readonly check: readonly CheckLine[];
  readonly explain: ReadExplanation;
  readonly read: ReadReport;
  readonly snapshot: readonly (SnapshotDescription | PortableSnapshot)[];
  readonly 'snapshot-export': readonly ExportedSnapshot[];
  readonly 'backup-owner': BackupOwner;
  readonly 'vacuum-plan': VacuumPlan;
  readonly maintain: MaintainResult;
  readonly 'backup-sync': null;
  readonly reconcile: null;
}

/** How the work is stopped and told of, and where what it finds goes one by one. */
export interface TaskWork extends WorkOptions {
  /** Settles when there is room for more; false: nobody wants any more. */
  readonly onItem?: (item: Difference | ReadRows) => Promise<boolean>;
}
