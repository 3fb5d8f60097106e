/**
 * The handshake on the local socket of a shared folder. Any user of the machine can connect to that
 * socket, or take its name once the holder is dead, so both ends prove the folder's secret.
 *
 *     caller   16  challenge
 *     holder   16  challenge
 *              32  proof
 *     caller   32  proof
 *               1  purpose
 *     holder    1  1: granted; 0: refused
 *
 * A proof is the HMAC-SHA-256 of the role's name and both challenges, the caller's first.
 *
 * For the purpose `backUp`, each end then sends one line of JSON. The caller sends its option
 * `backup`. The holder responds with null if it takes those backups, or else with the reason.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import type { Readable } from 'node:stream';

/** On the wire: these never change. */
export const CHALLENGE_SIZE = 16;
export const PROOF_SIZE = 32;
/**
 * By their byte. `handOver` asks the holder to give the folder up to a server. `command` is `rpc`
 * for a command, which must not keep the holder from exiting. The byte 1 is retired, and is refused.
 */
export const LOCAL_PURPOSES = ['rpc', undefined, 'handOver', 'backUp', 'command'] as const;

const LINE_LENGTH_MAX = 65_536;

export type LocalPurpose = NonNullable<(typeof LOCAL_PURPOSES)[number]>;
type Role = 'holder' | 'caller';

/** Returns the one line that the other end sends, or null if it closes first. */
export function readLine(socket: Readable): Promise<string | null> {
  return new Promise((resolve) => {
    let text = '';
    socket.setEncoding('utf8').on('data', (chunk: string) => {
      text += chunk;
      if (text.endsWith('\n')) resolve(text);
      else if (text.length > LINE_LENGTH_MAX) socket.destroy();
    });
    socket.once('end', () => socket.destroy()).once('close', () => resolve(null));
    if (socket.resume().destroyed) resolve(null);
  });
}

/** Returns the proof that one end gives. */
export const proofOf = (role: Role, secret: string, challenges: Uint8Array): Uint8Array =>
  createHmac('sha256', secret).update(role).update(challenges).digest();

/** Returns whether `given`, of PROOF_SIZE bytes, is the proof of that end. */
export const isProof = (
  given: Uint8Array,
  role: Role,
  secret: string,
  challenges: Uint8Array,
): boolean => timingSafeEqual(given, proofOf(role, secret, challenges));
