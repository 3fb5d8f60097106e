/** Runs one request of a Thrift service and encodes its response. */
import { rowBytesOf } from '../../memory/index.ts';
import type { Claim } from '../../memory/index.ts';
import { putU32 } from '../../../base/cell/index.ts';
import { StoreException } from '../../../io/index.ts';
import { shown } from '../../../base/model/index.ts';
import { BOOL, I32, TEXT, field, struct } from './codecs.ts';
import type { Codec } from './codecs.ts';
import {
  ApplicationError,
  INTERNAL_ERROR,
  INVALID_MESSAGE_TYPE,
  UNKNOWN_METHOD,
  malformed,
} from './errors.ts';
import { IO_ERROR_ID } from './method.ts';
import type { CallContext, Method, Methods } from './method.ts';
import { Pace } from './pace.ts';
import { checkProtected, isProtected } from './protections.ts';
import type { MessageHeader, Writer } from './protocols.ts';
import { Output } from './transports.ts';
import type { Input } from './transports.ts';
import { V1_ADMIN } from './v1_admin.ts';
import { V1_READS } from './v1_reads.ts';
import { V1_WRITES } from './v1_writes.ts';
import { V2_ADMIN } from './v2_admin.ts';
import { V2_DATA } from './v2_data.ts';

export type ServiceName = 'thrift' | 'thrift2';

const serviceOf = (...parts: Methods[]): ReadonlyMap<string, Method> =>
  new Map(parts.flatMap((part) => Object.entries(part)));

/** The methods of `Hbase` and of `THBaseService`. */
const SERVICES: Readonly<Record<ServiceName, ReadonlyMap<string, Method>>> = {
  thrift: serviceOf(V1_READS, V1_WRITES, V1_ADMIN),
  thrift2: serviceOf(V2_DATA, V2_ADMIN),
};

/** On the wire: types of messages. */
const CALL = 1;
const REPLY = 2;
const EXCEPTION = 3;

/** Only IOError has `canRetry`. */
const DECLARED_EXCEPTION = struct('an exception', {
  message: field(1, TEXT),
  canRetry: field(2, BOOL),
});
const APPLICATION_EXCEPTION = struct('TApplicationException', {
  message: field(1, TEXT),
  kind: field(2, I32),
});
/** The methods that declare no exception. */
const WITHOUT_EXCEPTIONS: ReadonlySet<string> = new Set(['getThriftServerType', 'getClusterId']);
/** The methods that return rows, and move no scanner. */
const REPEATABLE_READ = /^get($|Ver|Row|Multiple)/;

export interface SessionOptions {
  readonly service: ServiceName;
  readonly isFramed: boolean;
  readonly context: CallContext;
  /** Returns the text of an error, which starts with HBase's class, and whether a retry may help. */
  readonly describe: (error: unknown) => { message: string; canRetry: boolean };
}

export interface Response {
  readonly bytes: Buffer;
  /** The method's name, or 'unknown'. */
  readonly operation: string;
  readonly table: string | null;
  readonly hasFailed: boolean;
}

const NO_HEADER: MessageHeader = { name: '', type: CALL, sequenceId: 0 };

/** The calls of one connection. */
export class Session {
  readonly #options: SessionOptions;

  constructor(options: SessionOptions) {
    this.#options = options;
  }

  /**
   * Returns the response to a request, and counts the rows of a get in `claim`. Never throws: a failure
   * becomes the protocol's exception.
   */
  async respond(request: Input, claim?: Claim): Promise<Response> {
    const reader = new this.#options.context.protocol.Reader(request);
    let header = NO_HEADER;
    let method: Method | null = null;
    let table: string | null = null;
    try {
      header = parse(() => reader.readMessageBegin());
      method = this.#methodOf(header);
      const steps = method.read(reader);
      let step = parse(() => steps.next());
      for (let pace: Pace | undefined; step.done !== true; step = parse(() => steps.next())) {
        await (pace ??= new Pace(this.#options.context.env)).pause();
      }
      const args = step.value;
      if (typeof args['table'] === 'string') table = args['table'];
      else if (typeof args['id'] === 'number')
        table = this.#options.context.scanners.peek(args['id'])?.table ?? null;
      const { server, connection } = this.#options.context;
      // A store of our own ignores them, as HBase does without its security coprocessors.
      if (server === null && isProtected(reader))
        await checkProtected(header.name, connection.admin);
      const run = (): unknown => method!.run(args as never, this.#options.context);
      const admitted = REPEATABLE_READ.test(header.name) && (await claim?.read(run, rowBytesOf));
      // Thrift's clients do not retry, so a get also runs if its wait has ended without memory.
      const value = admitted ? admitted.value : await run();
      const bytes = this.#reply(header, 0, method.result, value as never);
      return { bytes, operation: header.name, table, hasFailed: false };
    } catch (error) {
      const operation = method === null ? 'unknown' : header.name;
      return { bytes: this.#failure(header, method, error), operation, table, hasFailed: true };
    }
  }

  /** Returns the response to a request that could not be read, of which `start` has arrived. */
  refuse(start: Input, error: unknown): Buffer {
    let header = NO_HEADER;
    try {
      header = new this.#options.context.protocol.Reader(start).readMessageBegin();
    } catch {
      // Clients read an exception before they compare its name and sequence id.
    }
    return this.#exception(header, malformed(error));
  }

  #methodOf({ name, type }: MessageHeader): Method {
    if (type !== CALL) {
      throw new ApplicationError(`a message of type ${type} is no call`, INVALID_MESSAGE_TYPE);
    }
    const { service } = this.#options;
    const method = SERVICES[service].get(name);
    if (method !== undefined) return method;
    const other = service === 'thrift' ? 'thrift2' : 'thrift';
    const hint = SERVICES[other].has(name) ? `; it is served on --${other}-port` : '';
    throw new ApplicationError(`Invalid method name: ${shown(name)}${hint}`, UNKNOWN_METHOD);
  }

  #failure(header: MessageHeader, method: Method | null, error: unknown): Buffer {
    if (error instanceof ApplicationError) return this.#exception(header, error);
    const { message, canRetry } = this.#options.describe(error);
    if (WITHOUT_EXCEPTIONS.has(header.name)) {
      return this.#exception(header, new ApplicationError(message, INTERNAL_ERROR));
    }
    if (error instanceof StoreException) {
      const id = method?.exceptions[error.code];
      if (id !== undefined) {
        return this.#reply(header, id, DECLARED_EXCEPTION, { message: error.message });
      }
    }
    return this.#reply(header, IO_ERROR_ID, DECLARED_EXCEPTION, { message, canRetry });
  }

  /** A reply is a struct with one field: the result (id 0) or a declared exception. */
  #reply<Out>(
    header: MessageHeader,
    id: number,
    codec: Codec<unknown, Out> | null,
    value: Out,
  ): Buffer {
    const writer = this.#begin(header, REPLY);
    writer.writeStructBegin();
    if (codec !== null) {
      writer.writeFieldBegin(codec.type, id);
      codec.write(writer, value);
    }
    writer.writeFieldStop();
    return this.#finish(writer);
  }

  #exception(header: MessageHeader, error: ApplicationError): Buffer {
    const writer = this.#begin(header, EXCEPTION);
    APPLICATION_EXCEPTION.write(writer, error);
    return this.#finish(writer);
  }

  #begin({ name, sequenceId }: MessageHeader, type: number): Writer {
    const output = new Output();
    if (this.#options.isFramed) output.writeU32(0);
    const writer = new this.#options.context.protocol.Writer(output);
    writer.writeMessageBegin(name, type, sequenceId);
    return writer;
  }

  #finish({ trans: { buf, at } }: Writer): Buffer {
    if (this.#options.isFramed) putU32(buf, 0, at - 4);
    return buf.subarray(0, at);
  }
}

/** Throws ApplicationError for bytes that cannot be read, and StoreException for a bad value. */
function parse<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof StoreException ? error : malformed(error);
  }
}
