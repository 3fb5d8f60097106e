/** The flags by which `cellar serve` sets the option `backup` of `open`. */
import type { Command } from 'commander';
import type { StoreOptions } from '../../embedded/index.ts';
import { UsageError } from '../runtime/context.ts';

export interface BackupFlags {
  readonly backup?: string;
  readonly backupEvery?: string;
  readonly backupKeep?: string;
  readonly backupCloseTimeout?: string;
  readonly backupLogBytesMax?: string;
  readonly backupLease?: string;
  readonly restoreIfMissing?: boolean;
}

/** Adds the flags to the command. */
export function addBackupFlags(serve: Command): void {
  serve
    .option('--backup <DIR>', 'keep the store backed up in this folder, or in s3://BUCKET/PREFIX')
    .option('--backup-every <TIME>', 'interval of incremental backups (default: 1m)')
    .option('--backup-keep <TIME>', 'how far back the store stays restorable (default: 7d)')
    .option('--backup-close-timeout <TIME>', 'how long a stop waits for backups (default: 10s)')
    .option('--backup-log-bytes-max <BYTES>', 'maximum WAL to keep while backups fail')
    .option('--backup-lease <TIME>', 'how long a start waits after a kill (default: 30s)')
    .option('--restore-if-missing', 'if DIR holds no store, start from the newest backup');
}

/**
 * Returns the option `backup` if `--backup` is given. Throws UsageError for another backup flag
 * without it.
 */
export function backupOptionOf(flags: BackupFlags): Pick<StoreOptions, 'backup'> {
  const settings = {
    every: flags.backupEvery,
    keep: flags.backupKeep,
    closeTimeout: flags.backupCloseTimeout,
    logBytesMax: flags.backupLogBytesMax,
    lease: flags.backupLease,
    restoreIfMissing: flags.restoreIfMissing,
  };
  if (flags.backup !== undefined) return { backup: { to: flags.backup, ...settings } };
  if (Object.values(settings).every((value) => value === undefined)) return {};
  throw new UsageError(
    '--restore-if-missing and the flags that begin with --backup- need --backup DIR',
  );
}
