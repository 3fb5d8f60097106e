/** Finds the server of hbase:meta and the active master, through ZooKeeper or ClientMetaService. */
import { isError } from '../../io/index.ts';
import { NO_BYTES } from '../../base/cell/index.ts';
import { EXTENSION_FIELD, Fields, decodeServerName } from '../../protocol/hbase/index.ts';
import type { ProtoReader } from '../../protocol/hbase/index.ts';
import {
  AuthenticationException,
  ConnectionException,
  RemoteException,
  messageOf,
} from '../errors.ts';
import { addressOf } from '../options.ts';
import type { Address, ClusterUrl } from '../options.ts';
import { Unanswered } from '../rpc/channel.ts';
import { codeOf, requestOf } from '../rpc/session.ts';
import type { Session } from '../rpc/session.ts';
import { readZnode } from './zookeeper.ts';

/** Servers that are remembered beside those of the URL, which may all die. */
const LEARNED_NODES_MAX = 4;
const NOT_READY = 'ServerNotRunningYetException';

export interface MetaServer {
  readonly address: Address;
  /** The version of Cellar's extension; 0 for Apache HBase. */
  readonly extension: number;
}

/** Returns a copy of the whole response. */
export const copyMessage = (reader: ProtoReader): Uint8Array =>
  Buffer.from(reader.buf.subarray(reader.at, reader.end));

/** Each method makes one attempt on all nodes at once, and throws Unanswered if none responds. */
export class Registry {
  readonly #session: Session;
  #isZooKeeperSecure = false;
  readonly #url: ClusterUrl;
  #learned: readonly Address[] = [];

  constructor(session: Session, url: ClusterUrl) {
    this.#session = session;
    this.#url = url;
  }

  meta(signal?: AbortSignal): Promise<MetaServer> {
    return this.#first(signal, async (node, ended) => {
      if (this.#url.registry === 'zk') {
        const message = await this.#znode(node, 'meta-region-server', ended);
        return { address: serverOf(message), extension: message.int(EXTENSION_FIELD, 0) };
      }
      const [message, master, peers] = await Promise.all([
        this.#call(node, 'GetMetaRegionLocations', ended),
        this.#call(node, 'GetActiveMaster', ended).catch(() => null),
        // HBase 2.4 does not have this call.
        this.#call(node, 'GetBootstrapNodes', ended).catch(() => null),
      ]);
      const primary = message.messages(1).find((one) => one.message(1)?.int(7, 0) === 0);
      const address = serverOf(primary, 2);
      const extension = message.int(EXTENSION_FIELD, 0);
      // A region server that has just started may name no peer but itself.
      const named = [...(peers?.messages(1) ?? []), ...(master?.messages(1) ?? [])];
      for (const { host, port } of named.map(decodeServerName)) this.learn(addressOf(host, port));
      return { address, extension };
    });
  }

  master(signal?: AbortSignal): Promise<Address> {
    return this.#first(signal, async (node, ended) =>
      serverOf(
        this.#url.registry === 'zk'
          ? await this.#znode(node, 'master', ended)
          : await this.#call(node, 'GetActiveMaster', ended),
      ),
    );
  }

  /** Remembers a server of the cluster, to ask it when those of the URL are gone. */
  learn(server: Address): void {
    if (this.#url.registry === 'zk') return;
    const others = this.#learned.filter(({ key }) => key !== server.key);
    this.#learned = [server, ...others].slice(0, LEARNED_NODES_MAX);
  }

  async #call(node: Address, method: string, signal: AbortSignal): Promise<Fields> {
    signal.throwIfAborted();
    const channel = this.#session.channel(node, 'ClientMetaService');
    const { connectTimeoutMs } = this.#session.settings;
    const request = requestOf(method, NO_BYTES);
    return new Fields(await channel.call(request, copyMessage, connectTimeoutMs, signal));
  }

  /** HBase's TLS does not cover ZooKeeper, but a Cellar server's does: it drops the plain attempt. */
  async #readZnode(node: Address, path: string, signal: AbortSignal): Promise<Uint8Array | null> {
    const { tls, names } = this.#session.settings;
    if (this.#isZooKeeperSecure) return readZnode(node, path, signal, names, tls);
    try {
      return await readZnode(node, path, signal, names);
    } catch (error) {
      if (tls === null || !(error instanceof ConnectionException)) throw error;
      const message = await readZnode(node, path, signal, names, tls).catch((second: unknown) => {
        throw second instanceof ConnectionException ? error : second;
      });
      this.#isZooKeeperSecure = true;
      return message;
    }
  }

  async #znode(node: Address, name: string, signal: AbortSignal): Promise<Fields> {
    const path = `${this.#url.path}/${name}`;
    const message = await this.#readZnode(node, path, signal);
    if (message !== null) return new Fields(message);
    throw new ConnectionException(
      `ZooKeeper at ${node.key} has no ${path}: HBase is not running, or the path of the URL is not its zookeeper.znode.parent`,
    );
  }

  async #first<T>(
    signal: AbortSignal | undefined,
    ask: (node: Address, ended: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { env, settings } = this.#session;
    const nodes = new Map([...this.#url.nodes, ...this.#learned].map((node) => [node.key, node]));
    const controllers = [...nodes].map(() => new AbortController());
    const end = (reason: unknown): void => controllers.forEach((one) => one.abort(reason));
    const abort = (): void => end(signal?.reason);
    const timer = env.timers.after(settings.connectTimeoutMs, () => {
      const names = [...nodes.keys()].join(', ');
      end(new ConnectionException(`no response from ${names} in ${settings.connectTimeoutMs} ms`));
    });
    signal?.addEventListener('abort', abort);
    try {
      return await Promise.any(
        [...nodes.values()].map((node, i) => ask(node, controllers[i]!.signal)),
      );
    } catch (error) {
      throw combine((error as AggregateError).errors);
    } finally {
      timer.cancel();
      signal?.removeEventListener('abort', abort);
      end(new ConnectionException('another node responded first'));
    }
  }
}

function combine(errors: readonly unknown[]): Error {
  const reasons = errors.map((error) => (error instanceof Unanswered ? error.reason : error));
  const starting = reasons.find((reason) => codeOf(reason) === NOT_READY);
  if (isError(starting)) return starting;
  const refusal = reasons.find((reason) => reason instanceof AuthenticationException);
  const text = [...new Set(reasons.map(messageOf))].join('; ');
  return new Unanswered(refusal ?? new ConnectionException(text, { cause: reasons[0] }), false);
}

function serverOf(message: Fields | undefined, field: number = 1): Address {
  const server = message?.message(field) ?? null;
  if (server === null) {
    throw new RemoteException(
      NOT_READY,
      'the cluster has no master, or hbase:meta no server',
      true,
    );
  }
  const { host, port } = decodeServerName(server);
  return addressOf(host, port);
}
