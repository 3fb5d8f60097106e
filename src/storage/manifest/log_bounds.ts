/**
 * The manifest settings that record the WAL's extent, so that recovery detects lost records.
 *
 *     setting       value
 *     log.start     number of the oldest segment that recovery needs
 *     log.end       `<segment>:<offset>` that the log has reached: at its last close or roll
 *     log.next      the least number of a new segment (takeover.ts). A reader may ignore it.
 *     log.flushed   `<segment>:<offset>:<first TSO>:<last TSO>`: the cells and nonces of all records
 *                   before that position are in store files and in the manifest. The TSOs are those
 *                   of the segment's records up to there. A reader may ignore it and replay them.
 */
import { CorruptionException } from '../../io/index.ts';
import { ANY_TABLE, type FlushedRecords, type LogPlace } from '../wal/index.ts';
import { removeSettingsUnder } from './settings.ts';
import { type Edit, type ManifestReader, put, remove } from './state.ts';

/** On disk. */
export const LOG_START = 'log.start';
const LOG_END = 'log.end';
const LOG_NEXT = 'log.next';
export const LOG_FLUSHED = 'log.flushed';

/** The bounds in the form that log recovery takes; null where none is recorded. */
interface LogBounds {
  readonly start: number | null;
  readonly reached: LogPlace | null;
}

/** Returns the edit that records the oldest needed segment. */
export const putLogStart = (segment: number): Edit =>
  put('setting', { name: LOG_START, value: String(segment) });

/** Returns the edit that records the least number of a new segment. */
export const putLogNext = (segment: number): Edit =>
  put('setting', { name: LOG_NEXT, value: String(segment) });

/** Returns the least number of a new segment. Throws as `logBoundsOf` does. */
export const logNextOf = (manifest: ManifestReader): number =>
  Number(numbersOf(manifest, LOG_NEXT, /^(\d{1,10})$/)?.[0] ?? 1);

/** Returns the edit that records how far the log is synced. */
export const putLogEnd = ({ segment, offset }: LogPlace): Edit =>
  put('setting', { name: LOG_END, value: `${segment}:${offset}` });

/**
 * Returns the edit that lets recovery skip these records. Commit it with a `putLogEnd` at or after
 * their end, so that no recovery can cut the log before it.
 */
export const putLogFlushed = ({ segment, offset, firstTso, lastTso }: FlushedRecords): Edit =>
  put('setting', { name: LOG_FLUSHED, value: [segment, offset, firstTso, lastTso].join(':') });

/**
 * Returns the edits that accept a loss of log records. They also end the backup chains: an
 * incremental backup would leave out the lost commits, and the next backup must be a full one.
 */
export function acceptLogLoss(manifest: ManifestReader): Edit[] {
  const bounds = [LOG_START, LOG_END, LOG_FLUSHED].map((name) => remove('setting', name));
  return [...bounds, ...acceptChangedRows(manifest, null)];
}

/** On disk: the start of the settings that say how far a pull has copied a table. */
export const PULL_POSITION_PREFIX = 'pull.position.';

/**
 * On disk: the tables that a repair has changed, in the format of its control record. The setting
 * is kept until that record is in the WAL.
 */
export const REPAIRED_TABLES = 'log.repaired';

/**
 * Returns the edits for rows that changed without a commit, in `tables` or, if null, in any. Work
 * that counts on the old rows must begin again: the next backup is a full one, no pull resumes, and
 * the change feed gets a gap.
 */
export function acceptChangedRows(
  manifest: ManifestReader,
  tables: readonly string[] | null,
): Edit[] {
  const earlier = manifest.get('setting', REPAIRED_TABLES)?.value.split(' ') ?? [];
  const value = [...new Set([...earlier, ...(tables ?? [ANY_TABLE])])].join(' ');
  return [
    put('setting', { name: REPAIRED_TABLES, value }),
    ...Array.from(manifest.all('backup'), ({ id }) => remove('backup', id)),
    ...removeSettingsUnder(manifest, PULL_POSITION_PREFIX),
  ];
}

/** Returns the recorded bounds. Throws CorruptionException for a malformed setting. */
export function logBoundsOf(manifest: ManifestReader): LogBounds {
  const start = numbersOf(manifest, LOG_START, /^(\d{1,10})$/);
  const end = numbersOf(manifest, LOG_END, /^(\d{1,10}):(\d{1,10})$/);
  return {
    start: start === null ? null : Number(start[0]),
    reached: end === null ? null : { segment: Number(end[0]), offset: Number(end[1]) },
  };
}

/** Returns the records that recovery may skip, or null. Throws as `logBoundsOf` does. */
export function flushedRecordsOf(manifest: ManifestReader): FlushedRecords | null {
  const found = numbersOf(manifest, LOG_FLUSHED, /^(\d{1,10}):(\d{1,10}):(\d{1,19}):(\d{1,19})$/);
  if (found === null) return null;
  const [segment, offset, firstTso, lastTso] = found;
  return {
    segment: Number(segment),
    offset: Number(offset),
    firstTso: firstTso!,
    lastTso: lastTso!,
  };
}

function numbersOf(manifest: ManifestReader, name: string, form: RegExp): bigint[] | null {
  const value = manifest.get('setting', name)?.value;
  if (value === undefined) return null;
  const match = form.exec(value);
  if (match === null) throw new CorruptionException(`setting ${name} is '${value}'`, 'manifest', 0);
  return match.slice(1).map(BigInt);
}
