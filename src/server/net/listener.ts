/** Listening sockets, with or without TLS, and the sharing of one port among protocols. */
import { createServer } from 'node:net';
import type { Server, Socket } from 'node:net';
import type { Logger } from '../../core/engine/index.ts';
import { FORMAT_HEAD_SIZE, detectFormat } from './thrift_format.ts';
import { RUNTIME, connectionsAllowed } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import type { ProtocolServer } from './protocol_server.ts';
import { bindException } from '../errors.ts';
import { hostPortText, isLoopback } from './place.ts';
import type { ServerTls } from './tls.ts';

export interface ListenerOptions {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** Gets each connection, paused; with TLS, after its handshake. */
  readonly accept: (socket: Socket) => void;
  readonly tls?: ServerTls | null;
  /** Gets failed handshakes. */
  readonly logger?: Logger | undefined;
}

const HANDSHAKES_MAX = 1024;

/** A listening socket. */
export class Listener {
  readonly host: string;
  readonly port: number;
  /** Only this machine can connect. */
  readonly isLoopback: boolean;
  readonly #server: Server;
  readonly #isSecure: boolean;
  readonly #handshakes: ReadonlyMap<string, Socket>;

  private constructor(
    server: Server,
    options: ListenerOptions,
    handshakes: ReadonlyMap<string, Socket>,
  ) {
    const bound = server.address();
    const { address, port } =
      typeof bound === 'object' && bound !== null ? bound : { address: '', port: 0 };
    this.host = options.host;
    this.port = port;
    this.isLoopback = isLoopback(address);
    this.#server = server;
    this.#isSecure = (options.tls ?? null) !== null;
    this.#handshakes = handshakes;
  }

  /** Throws `BindException` naming host and port. */
  static async start(options: ListenerOptions): Promise<Listener> {
    const { host, port, accept, tls = null } = options;
    const handshakes = new Map<string, Socket>();
    const server =
      tls === null
        ? createServer({ pauseOnConnect: true }, accept)
        : createSecureServer(tls, options, handshakes);
    await new Promise<void>((resolve, reject) => {
      // The handler stays: without one, a failed accept (no descriptors left) would end the process.
      server.on('error', (error) => reject(bindException(error, { host, port })));
      server.listen({ host, port }, resolve);
    });
    return new Listener(server, options, handshakes);
  }

  /** `host:port`, an IPv6 address in brackets. */
  get address(): string {
    return hostPortText(this);
  }

  /** The address as an `http` or `https` URL. */
  get url(): string {
    return `${this.#isSecure ? 'https' : 'http'}://${this.address}`;
  }

  /** Stops listening and ends unfinished handshakes. Accepted connections belong to their protocol. */
  close(): Promise<void> {
    this.#server.close();
    for (const socket of this.#handshakes.values()) socket.destroy();
    return Promise.resolve();
  }
}

/** Keeps the TCP sockets whose handshake is under way in `handshakes`, oldest first. */
function createSecureServer(
  tls: ServerTls,
  { accept, logger }: ListenerOptions,
  handshakes: Map<string, Socket>,
): Server {
  const handshakesMax = connectionsAllowed(HANDSHAKES_MAX, 'undecided');
  // Node has no public link from a TLS socket to its TCP socket, but both have the same addresses.
  const keyOf = (socket: Socket): string =>
    `${socket.localAddress} ${socket.remoteAddress} ${socket.remotePort}`;
  const server = tls.createServer((socket) => {
    handshakes.delete(keyOf(socket));
    accept(socket);
  }, logger);
  return server.on('connection', (socket: Socket) => {
    const key = keyOf(socket);
    // Drop the oldest, so that silent connections cannot lock out a prompt client.
    if (handshakes.size >= handshakesMax) handshakes.values().next().value?.destroy();
    handshakes.set(key, socket);
    socket.once('close', () => {
      if (handshakes.get(key) === socket) handshakes.delete(key);
    });
  });
}

interface SharedProtocols {
  readonly rpc: ProtocolServer | null;
  readonly zookeeper: ProtocolServer | null;
  readonly http: ProtocolServer | null;
  readonly thrift?: ProtocolServer | null;
}

/** One byte is not enough: an HTTP method and HBase's preamble may begin alike ("HE", "HB"). */
const HEAD_SIZE = 2;
const HEAD_TIMEOUT_MS = 20_000;
/** Limits the connections whose first bytes have not arrived. */
const SILENT_MAX = 1024;
const VERBS: ReadonlySet<string> = new Set(['GE', 'HE', 'PO', 'PU', 'DE', 'OP', 'PA', 'TR', 'CO']);

/**
 * Picks a connection's protocol by its first bytes. HTTP begins with a method. ZooKeeper begins with
 * a length, whose high byte is 0, or a four-letter command. Unknown bytes go to RPC, which reports them.
 */
export class PortSharing {
  readonly #protocols: SharedProtocols;
  readonly #env: Pick<Env, 'timers'>;
  readonly #silentMax: number = connectionsAllowed(SILENT_MAX, 'undecided');
  readonly #silent = new Set<Socket>();

  constructor(protocols: SharedProtocols, env: Pick<Env, 'timers'>) {
    this.#protocols = protocols;
    this.#env = env;
  }

  accept(socket: Socket): void {
    if (this.#silent.size >= this.#silentMax) {
      socket.destroy();
      return;
    }
    this.#silent.add(socket);
    const timer = this.#env.timers.after(HEAD_TIMEOUT_MS, () => socket.destroy());
    const forget = (): void => {
      timer.cancel();
      this.#silent.delete(socket);
    };
    const ignore = (): void => undefined; // The connection closes, too.
    let size = HEAD_SIZE;
    const read = (): void => {
      const head = socket.read(size) as Buffer | null;
      if (head === null) return;
      // The client has ended its side, and no protocol handler would get that event again.
      if (head.length < size) return void socket.destroy();
      if (size === HEAD_SIZE && this.#mayBeThrift(head)) {
        size = FORMAT_HEAD_SIZE;
        socket.unshift(head);
        return read();
      }
      socket.off('readable', read).off('close', forget).off('error', ignore);
      forget();
      socket.unshift(head);
      socket.pause();
      const protocol = this.#protocolOf(head);
      if (protocol === null) socket.destroy();
      else protocol.accept(socket);
    };
    socket.on('readable', read).once('close', forget).on('error', ignore);
    // On Deno, a paused TLS socket does not start to read for a listener of `readable`.
    if (RUNTIME === 'deno') socket.resume();
  }

  /** Thrift starts with the length of a frame, as ZooKeeper does, or with its protocol's id. */
  #mayBeThrift([first]: Buffer): boolean {
    return Boolean(this.#protocols.thrift) && (first! < 0x10 || first === 0x80 || first === 0x82);
  }

  #protocolOf(head: Buffer): ProtocolServer | null {
    const { rpc, zookeeper, http, thrift = null } = this.#protocols;
    if (thrift !== null && head.length > HEAD_SIZE && detectFormat(head) !== null) return thrift;
    if (http !== null && VERBS.has(head.toString('latin1'))) return http;
    const isWord = head.every((byte) => byte >= 0x61 && byte <= 0x7a);
    if (zookeeper !== null && (head[0] === 0 || isWord)) return zookeeper;
    return rpc;
  }

  /** Ends the connections whose protocol is not known yet. */
  close(): void {
    for (const socket of this.#silent) socket.destroy();
  }
}
