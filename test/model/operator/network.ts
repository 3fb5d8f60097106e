/** A Cellar server that speaks HBase's RPC over sockets in virtual time, so that a seed replays. */
import { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import { RequestMemory } from '../../../src/server/memory/index.ts';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import type { SimEnv } from '../../../src/io/index.ts';
import { AllowedPaths } from '../../../src/server/access/allowed_paths.ts';
import { ServerPlace, uuidOf } from '../../../src/server/net/place.ts';
import { RequestLog } from '../../../src/server/metrics/request_log.ts';
import { RpcServer } from '../../../src/server/rpc/rpc_server.ts';
import { RPC_LIMITS } from '../../../src/server/rpc/limits.ts';
import { serve } from '../../../src/server/start/services.ts';

/** No name is resolved: `dial` stands in for every connection. */
export const FAR_URL = 'hbase+rpc://far.invalid:16020';
const LATENCY_MS = 0.5;

/** As much of a socket as the client and the server use. */
class SimSocket extends EventEmitter {
  peer: SimSocket = this;
  destroyed = false;
  writable = true;
  bytesWritten = 0;
  readonly writableLength = 0;
  readonly localAddress = '127.0.0.1';
  readonly remoteAddress = '127.0.0.1';
  readonly localPort = 16_020;
  readonly remotePort = 40_000;
  readonly #env: SimEnv;
  readonly #received: Buffer[] = [];
  #isPaused = true;

  constructor(env: SimEnv) {
    super();
    this.#env = env;
  }

  write(bytes: Uint8Array, sent?: () => void) {
    const copy = Buffer.from(bytes);
    this.bytesWritten += copy.length;
    this.#env.timers.after(LATENCY_MS, () => {
      this.peer.#received.push(copy);
      this.peer.#deliver();
      sent?.();
    });
    return true;
  }

  #deliver() {
    while (!this.#isPaused && !this.destroyed && this.#received.length > 0) {
      this.emit('data', this.#received.shift());
    }
  }

  pause() {
    this.#isPaused = true;
    return this;
  }

  resume() {
    this.#isPaused = false;
    this.#env.timers.soon(() => this.#deliver());
    return this;
  }

  destroy() {
    if (this.destroyed) return this;
    this.destroyed = true;
    this.writable = false;
    this.#env.timers.soon(() => this.emit('close'));
    this.#env.timers.after(2 * LATENCY_MS, () => this.peer.destroy());
    return this;
  }

  end = () => this.destroy();
  cork = () => this;
  uncork = () => this;
  ref = () => this;
  unref = () => this;
  setNoDelay = () => this;
  setKeepAlive = () => this;
}

/** Serves `connection`. `link` has the options with which a push or a pull reaches it. */
export async function serveFar(env: SimEnv, connection: StoreConnection) {
  const engine = connection.service;
  const clusterId = uuidOf(engine.manifest.store.storeId);
  const place = new ServerPlace({ startCode: env.clock.nowMs(), clusterId, advertised: null });
  place.rpcPort = 16_020;
  const requests = new RequestLog(env.clock, {});
  const memory = new RequestMemory();
  const common = { env, limits: RPC_LIMITS, memory, logger: engine.logger, requests };
  const paths = AllowedPaths.unconfined(env.fs);
  const served = await serve({ ...common, connection, engine, place, paths }, {});
  const listener = new RpcServer({ ...common, services: served.services, clusterId });
  const dial = () => {
    const [near, far] = [new SimSocket(env), new SimSocket(env)];
    [near.peer, far.peer] = [far, near];
    listener.accept(far as unknown as Socket);
    return Promise.resolve(near as unknown as Socket);
  };
  return {
    link: { dial, env, user: 'operator' },
    async [Symbol.asyncDispose]() {
      await listener.close();
      await served.close();
    },
  };
}
