/**
 * A ZooKeeper that knows nothing but this server: clients read the registry and keep a session. Nothing is written, nothing
 * changes, no watch fires, and a session is as long as its connection; who comes back with one is let in.
 */
import type { Socket } from 'node:net';
import type { Logger } from '../../engine/index.ts';
import { connectionsAllowed } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import type { ProtocolServer } from '../net/protocol_server.ts';
import type { Cluster } from '../meta/index.ts';
import { ZooKeeperSession } from './zookeeper_session.ts';

export const CONNECTIONS_MAX = 4096;

export class ZooKeeperServer implements ProtocolServer {
  readonly #cluster: Cluster;
  readonly #env: Pick<Env, 'timers' | 'random'>;
  readonly #logger: Logger;
  readonly #sockets = new Set<Socket>();
  readonly #connectionsMax: number = connectionsAllowed(CONNECTIONS_MAX, 'zookeeper');
  readonly #input = { bytes: 0 };
  #isClosed = false;

  constructor(cluster: Cluster, env: Pick<Env, 'timers' | 'random'>, logger: Logger) {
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
    new ZooKeeperSession(socket, this.#cluster, this.#env, this.#logger, this.#input).begin();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    for (const socket of this.#sockets) socket.destroy();
    return Promise.resolve();
  }
}
