/** One connection to the ZooKeeper endpoint: framing, the handshake and the session timeout. */
import type { Socket } from 'node:net';
import type { Hold } from '../memory/index.ts';
import type { Logger } from '../../core/engine/index.ts';
import { StoreException } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import {
  ZK_CLOSE,
  ZK_LENGTH_SIZE,
  ZK_NOT_READ_ONLY,
  ZK_OK,
  readZkConnect,
  readZkRequest,
  zkConnectResponse,
  zkReply,
} from '../../protocol/hbase/index.ts';
import type { ZkRequest } from '../../protocol/hbase/index.ts';
import type { Cluster } from '../meta/index.ts';
import { logIfTlsHello } from '../net/tls.ts';
import { ZXID, respond } from './zookeeper_reads.ts';

/** ZooKeeper's responses have a code but no text, so the log names the cause, once a session. */
const WRITE_REFUSAL =
  "refused a write with NotReadOnly: this ZooKeeper is Cellar's, and its znodes are read-only. An application that writes znodes needs a real ZooKeeper (docs/testing.md)";
/** Ample, because the requests of a read-only client are short. */
export const PACKET_BYTES_MAX: number = 1024 * 1024;
const SETUP_TIMEOUT_MS = 20_000;
/** Bounds of the time-out that a client may ask for. */
const TIMEOUT_MS_MIN = 4_000;
const TIMEOUT_MS_MAX = 180_000;

export class ZooKeeperSession {
  readonly #socket: Socket;
  readonly #cluster: Cluster;
  readonly #env: Pick<Env, 'timers' | 'random'>;
  readonly #logger: Logger;
  readonly #hold: Hold;
  #hasRefused = false;
  #input: Buffer = Buffer.alloc(0);
  #isConnected = false;
  #timeoutMs = SETUP_TIMEOUT_MS;
  #timer = { cancel: (): void => undefined };

  constructor(
    socket: Socket,
    cluster: Cluster,
    env: Pick<Env, 'timers' | 'random'>,
    logger: Logger,
    hold: Hold,
  ) {
    this.#hold = hold;
    this.#logger = logger;
    this.#socket = socket;
    this.#cluster = cluster;
    this.#env = env;
  }

  begin(): void {
    const socket = this.#socket;
    socket.setNoDelay(true);
    socket.on('error', () => socket.destroy());
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('drain', () => socket.resume());
    socket.once('end', () => socket.end());
    socket.once('close', () => {
      this.#timer.cancel();
      this.#hold.set(0);
    });
    this.#wait();
    socket.resume();
  }

  /** Restarts the timer that drops a client that is silent for its session timeout. */
  #wait(): void {
    this.#timer.cancel();
    this.#timer = this.#env.timers.after(this.#timeoutMs, () => this.#socket.destroy());
  }

  #receive(chunk: Buffer): void {
    // After its last response, a session keeps nothing that the client still sends.
    if (this.#socket.writableEnded) return;
    this.#wait();
    this.#input = this.#input.length === 0 ? chunk : Buffer.concat([this.#input, chunk]);
    if (!this.#isConnected && this.#answerWord()) return;
    try {
      while (this.#takePacket());
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      this.#socket.destroy();
    }
    this.#hold.set(this.#input.length);
    if (!this.#hold.mayGrow()) this.#socket.destroy();
    // Stop reading from a client that takes no responses. Its session then times out.
    if (this.#socket.writableNeedDrain) this.#socket.pause();
  }

  /** Responds to a four-letter command such as `ruok`. Returns false if the input is none. */
  #answerWord(): boolean {
    const word = this.#input.subarray(0, 4).toString('latin1');
    const answers = new Map([
      ['ruok', 'imok'],
      ['isro', 'rw'],
      ['srvr', 'Zookeeper version: 3.8.4 (Cellar)\nMode: standalone\n'],
      ['stat', 'Zookeeper version: 3.8.4 (Cellar)\nMode: standalone\n'],
    ]);
    const answer = answers.get(word);
    if (answer === undefined) return false;
    this.#socket.end(answer);
    return true;
  }

  #takePacket(): boolean {
    if (this.#input.length < ZK_LENGTH_SIZE) return false;
    const length = this.#input.readInt32BE();
    if (length < 0 || length > PACKET_BYTES_MAX) {
      logIfTlsHello(this.#input, this.#socket.remoteAddress, this.#logger);
      this.#socket.destroy();
      return false;
    }
    const end = ZK_LENGTH_SIZE + length;
    if (this.#input.length < end) return false;
    const packet = this.#input.subarray(ZK_LENGTH_SIZE, end);
    this.#input = this.#input.subarray(end);
    if (this.#isConnected) this.#answer(readZkRequest(packet));
    else this.#connect(packet);
    return true;
  }

  #connect(packet: Uint8Array): void {
    const asked = readZkConnect(packet);
    const timeoutMs = Math.min(TIMEOUT_MS_MAX, Math.max(TIMEOUT_MS_MIN, asked.timeoutMs));
    const { sessionId, password } = asked.sessionId === 0n ? this.#newSession() : asked;
    this.#isConnected = true;
    this.#timeoutMs = timeoutMs;
    this.#wait();
    const { hasReadOnly } = asked;
    this.#socket.write(zkConnectResponse({ timeoutMs, sessionId, password, hasReadOnly }));
  }

  #newSession(): { sessionId: bigint; password: Uint8Array } {
    const bytes = Uint8Array.from({ length: 24 }, () => this.#env.random.int(256));
    const sessionId = Buffer.from(bytes.buffer).readBigInt64BE() | 1n;
    return { sessionId, password: bytes.subarray(8) };
  }

  #answer(request: ZkRequest): void {
    const { xid, type } = request;
    if (type === ZK_CLOSE) {
      this.#socket.end(zkReply({ xid, zxid: ZXID, error: ZK_OK }, new Uint8Array(0)));
      return;
    }
    const { localAddress = '', localPort = 0 } = this.#socket;
    const { error, body } = respond(this.#cluster, request, { localAddress, localPort });
    if (error === ZK_NOT_READ_ONLY && !this.#hasRefused) {
      this.#hasRefused = true;
      this.#logger.warn({ client: this.#socket.remoteAddress }, WRITE_REFUSAL);
    }
    this.#socket.write(zkReply({ xid, zxid: ZXID, error }, body));
  }
}
