/** Opens the local socket of a shared folder's holder. `protocol/cellar` describes the handshake. */
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { chooseSocket, type HolderRecord } from '../io/index.ts';
import {
  CHALLENGE_SIZE,
  LOCAL_PURPOSES,
  PROOF_SIZE,
  isProof,
  proofOf,
} from '../protocol/cellar/index.ts';
import type { LocalPurpose } from '../protocol/cellar/index.ts';
import { ConnectionException, checkProtocol } from './errors.ts';
import { addressOf } from './options.ts';
import { readExactly } from './rpc/stream.ts';

export type LocalSocket = Socket;

const HOLDER = addressOf('holder', 0);

/**
 * Returns a paused socket, which keeps the process alive if asked to. Returns null if nobody listens, the
 * listener does not know the secret or refuses the purpose, or `signal` is aborted. Waits for a
 * holder that is stalled. Throws as `checkProtocol` does.
 */
export async function dialHolder(
  record: HolderRecord,
  purpose: LocalPurpose,
  signal: AbortSignal,
  keepsAlive: boolean = true,
): Promise<LocalSocket | null> {
  const { secret } = record;
  const path = chooseSocket(record);
  if (signal.aborted || path === null) return null;
  const socket = connect({ path });
  if (!keepsAlive) socket.unref();
  const drop = (): void => void socket.destroy();
  socket.on('error', drop);
  signal.addEventListener('abort', drop);
  try {
    const own = randomBytes(CHALLENGE_SIZE);
    socket.write(own);
    const challenges = Buffer.concat([own, await readExactly(socket, CHALLENGE_SIZE, HOLDER)]);
    if (isProof(await readExactly(socket, PROOF_SIZE, HOLDER), 'holder', secret, challenges)) {
      // Only now, because a killed holder leaves its record behind.
      checkProtocol(record, `the folder's holder, process ${record.pid},`);
      const purposeByte = Uint8Array.of(LOCAL_PURPOSES.indexOf(purpose));
      socket.write(Buffer.concat([proofOf('caller', secret, challenges), purposeByte]));
      if ((await readExactly(socket, 1, HOLDER))[0] === 1) return socket;
    }
  } catch (error) {
    drop();
    if (!(error instanceof ConnectionException)) throw error;
  } finally {
    signal.removeEventListener('abort', drop);
  }
  drop();
  return null;
}
