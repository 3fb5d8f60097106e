/** Compares a caller's option `backup` with that of the folder's holder, which takes the backups. */
import type { SharedConnection } from '../client/index.ts';
import { IllegalArgumentException } from '../model/index.ts';

/** Throws IllegalArgumentException if the caller would count on backups in `to` that none takes. */
export async function checkHolderBackup(
  connection: SharedConnection,
  folder: string,
  to: string,
): Promise<void> {
  const { backup } = await connection.status();
  if (backup?.to === to) return;
  const instead = backup === undefined ? 'takes none' : `takes them to ${backup.to}`;
  throw new IllegalArgumentException(
    `cannot open ${folder} with backups to ${to}: its holder ${instead}. Give all callers the same option`,
  );
}
