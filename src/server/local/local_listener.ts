/** The local socket of a shared folder. `protocol/cellar` describes its handshake. */
import { createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import { readExactly } from '../../client/index.ts';
import {
  IoException,
  connectionsAllowed,
  isAbstractName,
  keepSocketFile,
  socketPathsOf,
} from '../../io/index.ts';
import type { Env, HolderRecord } from '../../io/index.ts';
import {
  CHALLENGE_SIZE,
  LOCAL_PURPOSES,
  PROOF_SIZE,
  isProof,
  proofOf,
} from '../../protocol/cellar/index.ts';
import type { LocalPurpose } from '../../protocol/cellar/index.ts';

const HANDSHAKES_MAX = 256;
const HANDSHAKE_TIMEOUT_MS = 10_000;
const CALLER = { host: '', port: 0, key: 'a caller' };

/**
 * Returns the handler of an authenticated caller's paused socket, or null to refuse the purpose.
 */
type Admit = (purpose: LocalPurpose) => Promise<((socket: Socket) => void) | null>;

/** Neither the listener nor its sockets keep the process alive. */
export class LocalListener {
  /** By their paths. */
  readonly #servers = new Map<string, Server>();
  readonly #stopKeeping: (() => void)[] = [];
  readonly #record: HolderRecord;
  readonly #env: Pick<Env, 'timers' | 'random'>;
  readonly #admit: Admit;
  readonly #handshakesMax: number = connectionsAllowed(HANDSHAKES_MAX, 'undecided');
  /** The oldest first. */
  readonly #handshakes = new Set<Socket>();

  constructor(record: HolderRecord, env: Pick<Env, 'timers' | 'random'>, admit: Admit) {
    this.#record = record;
    this.#env = env;
    this.#admit = admit;
  }

  /** Throws IoException if none of the record's sockets can listen. */
  async listen(): Promise<void> {
    const attempts = socketPathsOf(this.#record).map((path) => {
      // A failure leaves the file missing, so the next attempt follows.
      const listenAgain = (): void => void this.#listenAt(path).catch(() => undefined);
      this.#stopKeeping.push(keepSocketFile(path, listenAgain));
      return this.#listenAt(path);
    });
    const outcomes = await Promise.allSettled(attempts);
    // Without a writable /tmp, the abstract name still serves callers in the same runtime.
    if (outcomes.every(({ status }) => status === 'rejected')) await attempts[0];
  }

  #listenAt(path: string): Promise<void> {
    // First, because closing removes whatever file has the path. Its connections go on.
    this.#servers.get(path)?.close();
    const server = createServer({ pauseOnConnect: true }, (one) => this.#accept(one));
    this.#servers.set(path, server);
    return new Promise((resolve, reject) => {
      // The handler stays: without one, a failed accept would end the process.
      server.unref().on('error', (cause) => {
        reject(new IoException(`cannot listen on a local socket: ${cause.message}`, '', { cause }));
      });
      // Without `exclusive`, the primary of a cluster would listen for its worker.
      const access = isAbstractName(path) ? {} : { readableAll: true, writableAll: true };
      server.listen({ path, exclusive: true, ...access }, resolve);
    });
  }

  /** Stops listening and ends unfinished handshakes. */
  close(): void {
    for (const server of this.#servers.values()) server.close();
    for (const stop of this.#stopKeeping) stop();
    for (const socket of this.#handshakes) socket.destroy();
  }

  #accept(socket: Socket): void {
    const drop = (): void => void socket.destroy();
    socket.unref().on('error', drop);
    // Drop the oldest, so that silent connections cannot lock out a prompt caller.
    const [oldest] = this.#handshakes;
    if (oldest !== undefined && this.#handshakes.size >= this.#handshakesMax) {
      this.#handshakes.delete(oldest.destroy());
    }
    this.#handshakes.add(socket);
    const timer = this.#env.timers.after(HANDSHAKE_TIMEOUT_MS, drop);
    void this.#shakeHands(socket)
      .catch(drop)
      .finally(() => {
        timer.cancel();
        this.#handshakes.delete(socket);
      });
  }

  async #shakeHands(socket: Socket): Promise<void> {
    const { secret } = this.#record;
    const own = this.#env.random.bytes(CHALLENGE_SIZE);
    const challenges = Buffer.concat([await readExactly(socket, CHALLENGE_SIZE, CALLER), own]);
    socket.write(Buffer.concat([own, proofOf('holder', secret, challenges)]));
    const answer = await readExactly(socket, PROOF_SIZE + 1, CALLER);
    if (!isProof(answer.subarray(0, PROOF_SIZE), 'caller', secret, challenges)) {
      return void socket.destroy();
    }
    const purpose = LOCAL_PURPOSES[answer[PROOF_SIZE]!];
    const take = purpose === undefined ? null : await this.#admit(purpose);
    if (take === null) return void socket.end(Uint8Array.of(0)).resume();
    // The protocol's server may take the socket's handle, so nothing may be left to write.
    await new Promise((resolve) => socket.write(Uint8Array.of(1), resolve));
    if (this.#handshakes.delete(socket) && !socket.destroyed) take(socket.pause());
  }
}
