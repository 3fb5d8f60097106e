/** Locates the WAL segments of a backup for a `LogReader`. */
import { highOf, lowOf } from '../../../base/cell/index.ts';
import type { Env } from '../../../io/index.ts';
import { LogReader, SEGMENT_HEADER_SIZE, segmentNumber } from '../../../storage/wal/index.ts';
import type { ReadLogOptions } from '../../../storage/wal/index.ts';
import type { FileEntry } from '../../common/checked_file.ts';
import type { BackupPart } from './format.ts';

/** Folders of segments, the older first, and the bounds that a reader of them must cover. */
export interface BoundedLog {
  readonly dirs: readonly string[];
  readonly bounds: Pick<ReadLogOptions, 'startAt' | 'reached' | 'writer'>;
}

const numberOf = ({ path }: FileEntry): number =>
  segmentNumber(path.slice(path.lastIndexOf('/') + 1));

/** Returns the log of a part of the backup in `dir`, or null if the part has none. */
export function logOfPart(dir: string, { log }: BackupPart): BoundedLog | null {
  const [first, last] = [log[0], log.at(-1)];
  if (first === undefined || last === undefined) return null;
  return {
    dirs: [`${dir}/${first.path.slice(0, first.path.lastIndexOf('/'))}`],
    bounds: {
      startAt: { segment: numberOf(first), offset: SEGMENT_HEADER_SIZE },
      reached: { segment: numberOf(last), offset: last.sizeBytes },
    },
  };
}

/** Returns a reader of a log that begins at the TSO `from`. */
export const readerFrom = (env: Env, { dirs, bounds }: BoundedLog, from: bigint): LogReader =>
  new LogReader(env, dirs, { ...bounds, fromHigh: highOf(from), fromLow: lowOf(from) });
