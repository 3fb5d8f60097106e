/** The connections of one Thrift service, with their scanners and their pool of memory. */
import type { Socket } from 'node:net';
import { ReadMemory } from '../../memory/index.ts';
import type { Pool } from '../../memory/index.ts';
import { ScannerLeases } from '../index.ts';
import type { Timer } from '../../../io/index.ts';
import type { ProtocolServer } from '../../net/protocol_server.ts';
import type { GatewayContext } from '../context.ts';
import { RunQueue } from '../run_queue.ts';
import { ThriftConnection } from './connection.ts';
import type { OpenScan } from './open_scan.ts';
import type { ServiceName } from './service.ts';

const KEEP_ALIVE_MS = 60_000;
const SWEEP_MS_MAX = 1000;

export class ThriftServer implements ProtocolServer {
  readonly #service: ServiceName;
  readonly #context: GatewayContext;
  readonly #scanners: ScannerLeases<OpenScan>;
  readonly #scansAhead = new Set<OpenScan>();
  readonly #pool: Pool;
  readonly #queue: RunQueue;
  readonly #connections = new Map<Socket, ThriftConnection>();
  readonly #reads: ReadMemory;
  #sweeper: Timer | null = null;
  #closing: Promise<void> | null = null;

  constructor(service: ServiceName, context: GatewayContext) {
    this.#service = service;
    this.#context = context;
    this.#queue = new RunQueue(context.parked);
    this.#scanners = new ScannerLeases(context.env, context.memory, context.limits);
    this.#pool = context.memory.pool(service, context.limits.pendingBytesMax);
    // A response is a second copy of its rows.
    const options = { share: 1 / 2, isRemote: context.place === null };
    this.#reads = new ReadMemory(this.#pool, context.env.timers, options);
  }

  accept(socket: Socket): void {
    const { limits } = this.#context;
    socket.on('error', () => socket.destroy());
    if (
      socket.destroyed ||
      this.#closing !== null ||
      this.#connections.size >= limits.connectionsMax
    ) {
      return void socket.destroy();
    }
    socket.once('close', () => this.#connections.delete(socket));
    socket.setNoDelay(true).setKeepAlive(true, KEEP_ALIVE_MS);
    const shared = {
      service: this.#service,
      scanners: this.#scanners,
      scansAhead: this.#scansAhead,
      pool: this.#pool,
      queue: this.#queue,
      reads: this.#reads,
    };
    const connection = new ThriftConnection(socket, this.#context, shared);
    this.#connections.set(socket, connection);
    if (this.#sweeper === null) this.#sweep();
  }

  /** Checks the timeouts of all connections with one timer, so that a request needs none. */
  #sweep(): void {
    const { env, limits } = this.#context;
    const nowMs = env.clock.monotonicMs();
    for (const connection of this.#connections.values()) connection.checkTimeouts(nowMs);
    const shortestMs = Math.min(limits.stalledTimeoutMs, limits.idleTimeoutMs || Infinity);
    this.#sweeper =
      this.#connections.size === 0
        ? null
        : env.timers.after(Math.min(SWEEP_MS_MAX, shortestMs / 4), () => this.#sweep());
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { env, limits } = this.#context;
    this.#sweeper?.cancel();
    const finishing = [...this.#connections].map(async ([socket, connection]) => {
      await connection.finish();
      socket.destroy();
    });
    let deadline!: Timer;
    await Promise.race([
      Promise.all(finishing),
      new Promise<void>(
        (resolve) => (deadline = env.timers.after(limits.closeTimeoutMs, resolve, true)),
      ),
    ]);
    deadline.cancel();
    for (const socket of this.#connections.keys()) socket.destroy();
    await this.#scanners.close();
  }
}
