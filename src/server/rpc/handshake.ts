/**
 * The start of an RPC connection: the preamble, a SASL token if the client sends one, and the
 * connection header. HBase: ServerRpcConnection.
 */
import type { Socket } from 'node:net';
import {
  AUTH_DIGEST,
  AUTH_KERBEROS,
  AUTH_SIMPLE,
  CALL_ID_NONE,
  MAGIC,
  PREAMBLE_REGISTRY,
  PREAMBLE_SECURITY,
  PREAMBLE_SIZE,
  ProtoWriter,
  RPC_VERSION,
  cellCodecOf,
  compressorOf,
  exceptionFrame,
  frameOf,
  readConnectionHeader,
} from '../../protocol/hbase/index.ts';
import type { CellCodec, Compressor } from '../../protocol/hbase/index.ts';
import { TLS_IS_OFF, isTlsHello } from '../net/tls.ts';
import type { ConnectionContext } from './context.ts';
import { RemoteException, exceptionOf } from './exceptions.ts';
import type { FrameInput } from './frame_input.ts';
import type { FrameOutput } from './frame_output.ts';
import type { RpcPeer, RpcService } from './service.ts';

/** The terms of a connection, as its header sets them. */
export interface Session {
  readonly service: RpcService;
  readonly peer: RpcPeer;
  readonly codec: CellCodec | null;
  readonly compressor: Compressor | null;
}

/**
 * `continue`: another step follows. `wait`: it needs more input. `finish`: send the output, then
 * close. `drop`: close without a response. A session is a promise while its compressor loads or
 * its credentials are checked.
 */
type HandshakeStep = 'continue' | 'wait' | 'finish' | 'drop' | Session | Promise<Session>;

/** On the wire: SASL status SUCCESS, then -88, which tells the client to continue as SIMPLE. */
const SWITCH_TO_SIMPLE: Uint8Array = Uint8Array.of(0, 0, 0, 0, 0xff, 0xff, 0xff, 0xa8);

export class Handshake {
  readonly #socket: Socket;
  readonly #input: FrameInput;
  readonly #output: FrameOutput;
  readonly #context: ConnectionContext;
  #stage: 'preamble' | 'token' | 'header' | 'done' = 'preamble';
  #hasAskedForSasl = false;

  constructor(socket: Socket, input: FrameInput, output: FrameOutput, context: ConnectionContext) {
    this.#socket = socket;
    this.#input = input;
    this.#output = output;
    this.#context = context;
  }

  /** Reads the next part of the handshake. Throws the exception that the client is refused with. */
  step(): HandshakeStep {
    switch (this.#stage) {
      case 'preamble':
        return this.#readPreamble();
      case 'token':
        return this.#skipToken();
      case 'header':
        return this.#readHeader();
      case 'done':
        return 'wait';
    }
  }

  #readPreamble(): HandshakeStep {
    if (this.#input.size < PREAMBLE_SIZE) return 'wait';
    const bytes = this.#input.take(PREAMBLE_SIZE);
    const text = Buffer.from(bytes).toString('latin1');
    if (text === PREAMBLE_REGISTRY) {
      this.#sendClusterId();
      return 'finish';
    }
    if (text === PREAMBLE_SECURITY) {
      this.#logSasl();
      const refusal = new RemoteException('SecurityNotEnabledException', 'security is not enabled');
      this.#output.raw(exceptionFrame(CALL_ID_NONE, exceptionOf(refusal)));
      return 'continue';
    }
    if (isTlsHello(bytes)) throw new RemoteException('FatalConnectionException', TLS_IS_OFF);
    if (!text.startsWith(MAGIC)) {
      throw new RemoteException(
        'FatalConnectionException',
        `Expected HEADER=${MAGIC} but received HEADER=${hexOf(bytes.subarray(0, 4))}`,
      );
    }
    const version = bytes[4]!;
    const authentication = bytes[5]!;
    if (version !== RPC_VERSION) {
      throw new RemoteException('WrongVersionException', `Unknown version ${version}`);
    }
    if (authentication === AUTH_SIMPLE) this.#stage = 'header';
    else if (authentication === AUTH_KERBEROS || authentication === AUTH_DIGEST) {
      this.#logSasl();
      this.#output.raw(SWITCH_TO_SIMPLE);
      this.#stage = 'token';
    } else {
      throw new RemoteException('BadAuthException', `Unknown authentication ${authentication}`);
    }
    return 'continue';
  }

  #logSasl(): void {
    if (this.#hasAskedForSasl) return;
    this.#hasAskedForSasl = true;
    this.#context.logger.warn(
      { client: this.#socket.remoteAddress },
      'a client wants SASL (Kerberos or a token), which this server lacks: set its hbase.security.authentication to simple, or its hbase.ipc.client.fallback-to-simple-auth-allowed to true',
    );
  }

  #sendClusterId(): void {
    const header = new ProtoWriter(16);
    header.uint32(1, CALL_ID_NONE);
    const message = new ProtoWriter(64);
    message.string(1, this.#context.clusterId);
    this.#output.raw(frameOf(header.take(), message.take()));
  }

  #skipToken(): HandshakeStep {
    if (this.#takeSized() === null) return 'wait';
    this.#stage = 'header';
    return 'continue';
  }

  #readHeader(): HandshakeStep {
    const bytes = this.#takeSized();
    if (bytes === null) return 'wait';
    const header = readConnectionHeader(bytes);
    const service = this.#context.services.get(header.serviceName);
    const codec = cellCodecOf(header.codecClass);
    const compressor = compressorOf(header.compressorClass);
    if (service === undefined || codec === undefined || compressor === undefined) {
      const { serviceName, codecClass, compressorClass } = header;
      this.#context.logger.warn(
        { service: serviceName, codec: codecClass, compressor: compressorClass },
        'refused a connection: its service, codec or compressor is not supported',
      );
      // HBase sends no response either.
      return 'drop';
    }
    const { localAddress, localPort, remoteAddress, remotePort } = this.#socket;
    const hasCells = codec !== null;
    const peer: RpcPeer = {
      localAddress: localAddress ?? '',
      localPort: localPort ?? 0,
      remoteAddress: remoteAddress ?? '',
      remotePort: remotePort ?? 0,
      user: header.user,
      clientVersion: header.clientVersion,
      isCellar: header.isCellar,
      cellBlocks: hasCells,
      cellBlocksForGets: hasCells && readsCellsOfGets(header.clientVersion),
      cellTags: codec?.hasTags ?? false,
    };
    this.#stage = 'done';
    const { admit } = this.#context;
    if (admit === undefined && !(compressor instanceof Promise))
      return { service, peer, codec, compressor };
    return Promise.all([admit?.(service, header.authorization) ?? service, compressor]).then(
      ([admitted, loaded]) => ({ service: admitted, peer, codec, compressor: loaded }),
    );
  }

  /** Returns the bytes after a 4-byte length, or null until all have arrived. */
  #takeSized(): Uint8Array | null {
    if (this.#input.size < 4) return null;
    const length = this.#input.peekU32();
    if (length > this.#context.limits.headerBytesMax) {
      throw new RemoteException('FatalConnectionException', `a header of ${length} bytes`);
    }
    if (this.#input.size < 4 + length) return null;
    this.#input.skip(4);
    return this.#input.take(length);
  }
}

const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');

/** Clients before 1.3, or of unknown version, look for a get's cells in the message. */
function readsCellsOfGets(version: string): boolean {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  return major > 1 || (major === 1 && minor >= 3);
}
