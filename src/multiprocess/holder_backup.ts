/** Passes a caller's option `backup` to the folder's holder, which takes the backups. */
import { dialHolder } from '../client/index.ts';
import type { SharedConnection } from '../client/index.ts';
import type { BackupScheduleOptions } from '../embedded/index.ts';
import type { HolderRecord } from '../io/index.ts';
import { IllegalArgumentException } from '../base/model/index.ts';
import { readLine } from '../protocol/cellar/index.ts';

/** Returns the holder's reason against the backups; null if it takes them or does not respond. */
export async function askForBackups(
  record: HolderRecord,
  option: BackupScheduleOptions,
  stop: AbortSignal,
): Promise<string | null> {
  const socket = await dialHolder(record, 'backUp', stop, false);
  if (socket === null) return null;
  stop.addEventListener('abort', () => socket.destroy());
  // The holder uses its own SDK.
  socket.write(`${JSON.stringify({ ...option, s3: undefined })}\n`);
  const response = await readLine(socket);
  socket.destroy();
  return JSON.parse(response ?? 'null') as string | null;
}

/**
 * Throws IllegalArgumentException if the caller would count on backups in `to` that none takes. The
 * holder may not have responded to `askForBackups`.
 */
export async function checkHolderBackup(
  connection: SharedConnection,
  folder: string,
  to: string,
): Promise<void> {
  const { backup } = await connection.status();
  if (backup?.to === to) return;
  const instead = backup === undefined ? 'takes none' : `takes them to ${backup.to}`;
  throw backupsRefused(folder, to, `its holder ${instead}`);
}

/** Returns the error of an open whose backups the holder does not take. */
export const backupsRefused = (folder: string, to: string, reason: string): Error =>
  new IllegalArgumentException(
    `cannot open ${folder} with backups to ${to}: ${reason}. Give all callers the same option`,
  );
