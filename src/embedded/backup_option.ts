/** The option `backup` of `open` and `openShared`. */
import path from 'node:path';
import { absoluteDest } from '../tools/backup/index.ts';
import type { ScheduleSettings } from '../tools/backup/index.ts';
import { isBucketUrl } from '../io/index.ts';
import type { FileSystem, S3Options } from '../io/index.ts';
import {
  IllegalArgumentException,
  checkOptionNames,
  shown,
  DURATION_FORMS,
  parseDuration,
  refuseMinutes,
} from '../base/model/index.ts';
import { fromDuration, isDuration, type TemporalDuration } from '../base/model/temporal.ts';
import { parseAmount } from './named_options.ts';

/**
 * The option `backup` of {@link open}, which keeps a store backed up while it is open. A duration
 * is a number of milliseconds, a `Temporal.Duration`, or a text with a unit: `30s`, `5m`, `7d`.
 */
export interface BackupScheduleOptions {
  /**
   * The folder of backups, which is outside the data folder and is created for the first backup, or
   * `s3://bucket/prefix`.
   */
  readonly to: string;
  /** The interval of incremental backups. Default: one minute. */
  readonly every?: number | string | TemporalDuration | undefined;
  /** How far back the store stays restorable, always with a unit other than `m`. Default: seven days. */
  readonly keep?: string | TemporalDuration | undefined;
  /** How long `close` waits for the last backup. Default: ten seconds. */
  readonly closeTimeout?: number | string | TemporalDuration | undefined;
  /**
   * The WAL that is kept for a folder that takes no backups. Beyond it the chain ends, and the next
   * backup is a full one. Default: the size of the store's files, and at least 1 GiB.
   */
  readonly logBytesMax?: number | string | undefined;
  /**
   * If the data folder holds no store, `open` waits until the last one has stopped, and restores
   * its newest backup. It fails if `to` cannot be read or written, and `close` rejects if commits
   * are left behind. See docs/containers.md. Default false.
   */
  readonly restoreIfMissing?: boolean | undefined;
  /**
   * With `restoreIfMissing`: how long a start waits after the last store was killed. It waits ten
   * times as long for one that is running. Default: 30 seconds.
   */
  readonly lease?: number | string | TemporalDuration | undefined;
  /** AWS's SDK for a bucket. Default: the installed package, which a bundle does not find. */
  readonly s3?: S3Options | undefined;
}

const NAMES: ReadonlySet<string> = new Set([
  'to',
  'every',
  'keep',
  'closeTimeout',
  'logBytesMax',
  'restoreIfMissing',
  'lease',
  's3',
]);
/** The minimums also catch a number that was meant as seconds or days. */
const EVERY_MS_MIN = 100;
const KEEP_MS_MIN = 1000;
const LEASE_MS_MIN = 1000;
const LOG_BYTES_MIN: number = 1 << 20;

/** Returns the settings, with an absolute path. Throws IllegalArgumentException. */
export function parseBackupOption(given: BackupScheduleOptions, fs: FileSystem): ScheduleSettings {
  checkOptionNames(given, NAMES, 'backup');
  const { to, every = '1m', keep = '7d', closeTimeout = '10s', logBytesMax } = given;
  if (typeof (given.restoreIfMissing ?? false) !== 'boolean') {
    throw new IllegalArgumentException(
      `backup.restoreIfMissing must be true or false, not ${shown(given.restoreIfMissing)}`,
    );
  }
  if (given.s3 !== undefined) checkS3(given.s3);
  return {
    to: parseDestination(to, fs),
    everyMs: parseAtLeast('every', 'ms', every, EVERY_MS_MIN),
    keepMs: parseKeep(keep),
    closeTimeoutMs: parseAtLeast('closeTimeout', 'ms', closeTimeout, 0),
    logBytesMax:
      logBytesMax === undefined
        ? null
        : parseAtLeast('logBytesMax', 'bytes', logBytesMax, LOG_BYTES_MIN),
    restoreIfMissing: given.restoreIfMissing === true,
    ...(given.lease === undefined
      ? {}
      : { leaseMs: parseAtLeast('lease', 'ms', given.lease, LEASE_MS_MIN) }),
  };
}

function checkS3(s3: S3Options): void {
  checkOptionNames(s3, new Set(['sdk', 'client']), 'backup.s3');
  const hasMethod = (value: unknown, name: string): boolean =>
    typeof (value as Record<string, unknown> | null)?.[name] === 'function';
  if (hasMethod(s3.sdk, 'S3') && (s3.client === undefined || hasMethod(s3.client, 'send'))) return;
  throw new IllegalArgumentException(
    'backup.s3 must have the module @aws-sdk/client-s3 as sdk, and may have an S3Client as client',
  );
}

/** Returns one spelling, because the store remembers its folders of backups by their paths. */
function parseDestination(to: unknown, fs: FileSystem): string {
  if (typeof to !== 'string' || to === '' || /^(?!s3:)[a-z][\w+.-]+:\/\/|\0/i.test(to)) {
    // A URL may hold a password.
    const given = typeof to === 'string' ? to.replace(/(?<=:\/\/).*/s, '…') : to;
    throw new IllegalArgumentException(
      `backup.to must be the path of a folder or an s3:// URL, not ${shown(given)}`,
    );
  }
  const absolute = absoluteDest(fs, to);
  if (isBucketUrl(to)) return absolute;
  const uncSlash = absolute.startsWith('//') ? '/' : '';
  return uncSlash + path.posix.normalize(absolute).replace(/(?<=[^:])\/$/, '');
}

/** A number that was meant as seconds would erase nearly all backups. */
function parseKeep(keep: unknown): number {
  if (isDuration(keep)) return parseAtLeast('keep', 'ms', keep, KEEP_MS_MIN);
  if (typeof keep !== 'string') {
    throw new IllegalArgumentException(
      `backup.keep needs its unit: write a duration such as 30d (s, h, d, w), not ${shown(keep)}`,
    );
  }
  refuseMinutes('backup.keep', keep);
  return parseAtLeast('keep', 'ms', keep, KEEP_MS_MIN);
}

type Amount = number | string | TemporalDuration;

function parseAtLeast(name: string, unit: string, given: Amount, least: number): number {
  if (unit === 'ms' && typeof given === 'string' && parseDuration(given) === null) {
    throw new IllegalArgumentException(
      `backup.${name} must be ${DURATION_FORMS}, not ${shown(given)}`,
    );
  }
  const amount =
    typeof given === 'string' ? parseAmount(`backup.${name}`, unit, given) : fromDuration(given);
  if (Number.isSafeInteger(amount) && amount >= least) return amount;
  throw new IllegalArgumentException(
    `backup.${name} must be a whole number of at least ${least} ${unit}, not ${shown(given)}`,
  );
}
