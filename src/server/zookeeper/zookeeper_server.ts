/**
 * A read-only ZooKeeper that knows only this server. No watch fires, and a session lasts as long as
 * its connection; a client that returns with an old session is accepted.
 */
import type { Socket } from 'node:net';
import type { Pool, RequestMemory } from '../memory/index.ts';
import type { Logger } from '../../core/engine/index.ts';
import { connectionsAllowed } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import type { ProtocolServer } from '../net/protocol_server.ts';
import type { Cluster } from '../meta/index.ts';
import { ZooKeeperSession } from './zookeeper_session.ts';

export const CONNECTIONS_MAX = 4096;
/**
 * Limits the partial packets of all sessions. Above it, a session within a large packet is dropped.
 */
export const INPUT_BYTES_MAX: number = 16 * 1024 * 1024;
const SMALL_PACKET_BYTES = 4096;

export class ZooKeeperServer implements ProtocolServer {
  readonly #cluster: Cluster;
  readonly #env: Pick<Env, 'timers' | 'random'>;
  readonly #logger: Logger;
  readonly #sockets = new Set<Socket>();
  readonly #connectionsMax: number = connectionsAllowed(CONNECTIONS_MAX, 'zookeeper');
  readonly #pool: Pool;
  #isClosed = false;

  constructor(
    cluster: Cluster,
    env: Pick<Env, 'timers' | 'random'>,
    logger: Logger,
    memory: RequestMemory,
  ) {
    this.#pool = memory.pool('zookeeper', INPUT_BYTES_MAX, SMALL_PACKET_BYTES);
    this.#logger = logger;
    this.#cluster = cluster;
    this.#env = env;
  }

  accept(socket: Socket): void {
    if (this.#isClosed || this.#sockets.size >= this.#connectionsMax) {
      socket.destroy();
      return;
    }
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    new ZooKeeperSession(socket, this.#cluster, this.#env, this.#logger, this.#pool.hold()).begin();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    for (const socket of this.#sockets) socket.destroy();
    return Promise.resolve();
  }
}
