/**
 * Serves a connection to the local socket whose handshake asks for `backUp` (`protocol/cellar`).
 */
import type { Socket } from 'node:net';
import { grantBackups, parseBackupOption } from '../../embedded/index.ts';
import type { BackupScheduleOptions } from '../../embedded/index.ts';
import { toError } from '../../io/index.ts';
import { StoreClosedException } from '../../base/model/index.ts';
import { readLine } from '../../protocol/cellar/index.ts';
import type { ServerDependencies } from '../rpc/service.ts';

/**
 * Starts the requested backups. Responds with a line of JSON: null, or the reason for a refusal.
 */
export async function serveBackupRequest(
  socket: Socket,
  { connection, env }: Pick<ServerDependencies, 'connection' | 'env'>,
): Promise<void> {
  const request = await readLine(socket.unref());
  if (request === null) return;
  let refusal: string | null = null;
  try {
    const settings = parseBackupOption(JSON.parse(request) as BackupScheduleOptions, env.fs);
    await grantBackups(connection, settings);
  } catch (error) {
    // The caller asks the next holder.
    if (error instanceof StoreClosedException) return void socket.destroy();
    refusal = toError(error).message;
  }
  socket.end(`${JSON.stringify(refusal)}\n`);
}
