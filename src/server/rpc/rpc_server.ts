/** The server of HBase's native RPC. */
import type { Socket } from 'node:net';
import type { RequestMemory } from '../memory/index.ts';
import { connectionsAllowed } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import type { Logger, RegionService } from '../../core/engine/index.ts';
import type { ProtocolServer } from '../net/protocol_server.ts';
import type { RequestLog } from '../metrics/request_log.ts';
import { TrafficBudget } from './budget.ts';
import { RpcConnection } from './connection.ts';
import type { Admit, ConnectionContext } from './context.ts';
import { READ_SIZE } from './direct_socket.ts';
import type { RpcLimits } from './limits.ts';
import type { RpcService } from './service.ts';

export class RpcServer implements ProtocolServer {
  readonly #context: ConnectionContext;
  readonly #connections = new Set<RpcConnection>();
  readonly #connectionsMax: number;
  readonly #stopWatching: (() => void) | undefined;
  #closing: Promise<void> | null = null;
  #whenEmpty: (() => void) | null = null;

  constructor(deps: {
    readonly services: readonly RpcService[];
    readonly admit?: Admit | undefined;
    readonly env: Pick<Env, 'timers' | 'clock'>;
    readonly limits: RpcLimits;
    readonly memory: RequestMemory;
    readonly clusterId: string;
    readonly logger: Logger;
    readonly requests?: RequestLog;
    readonly isLocal?: boolean;
    /** The store that the services write to. */
    readonly engine?: Pick<RegionService, 'mutations'> | undefined;
  }) {
    const { env, limits, clusterId, logger } = deps;
    const services = new Map(deps.services.map((service) => [service.name, service]));
    const scratch = new Uint8Array(READ_SIZE);
    const parked = deps.engine?.mutations.parked;
    const budget = new TrafficBudget(env, limits, this.#connections, deps.memory, parked);
    this.#stopWatching = parked?.watch(budget.onParked);
    this.#context = {
      services,
      admit: deps.admit,
      env,
      limits,
      clusterId,
      logger,
      requests: deps.requests ?? null,
      scratch,
      spares: [],
      isLocal: deps.isLocal === true,
      budget,
    };
    this.#connectionsMax = connectionsAllowed(limits.connectionsMax, 'rpc');
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  /** Bytes of the partial and the unanswered requests. */
  get heldBytes(): number {
    const { callBytes, inputBytes } = this.#context.budget;
    return callBytes + inputBytes;
  }

  accept(socket: Socket): void {
    if (this.#closing !== null || this.#connections.size >= this.#connectionsMax) {
      socket.destroy();
      return;
    }
    const connection: RpcConnection = new RpcConnection(socket, this.#context, () => {
      this.#connections.delete(connection);
      if (this.#connections.size === 0) this.#whenEmpty?.();
    });
    this.#connections.add(connection);
  }

  cut(): void {
    for (const connection of this.#connections) connection.destroy();
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#stopWatching?.();
    for (const connection of this.#connections) connection.close();
    if (this.#connections.size === 0) return;
    const { env, limits } = this.#context;
    const timer = env.timers.after(limits.closeTimeoutMs, () => this.cut(), true);
    await new Promise<void>((resolve) => (this.#whenEmpty = resolve));
    timer.cancel();
  }
}
