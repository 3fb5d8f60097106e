/** One request as the resources see it: its parameters, its decoded body, its response's format. */
import { decodeWhole } from '../../../base/text/index.ts';
import { StoreException, toError, yieldToLoop } from '../../../io/index.ts';
import type { Env, Timers } from '../../../io/index.ts';
import { RestError } from './exchange.ts';
import type { RestRequest, RestResponse } from './exchange.ts';
import { parseJson, readJson, writeJson } from './formats/json.ts';
import { CELL_SET } from './formats/messages.ts';
import type { Members, Message } from './formats/messages.ts';
import { readProtobuf, writeProtobuf } from './formats/protobuf.ts';
import { WRAPPER_VALUES, jsonPieces, xmlPieces } from './formats/row_pieces.ts';
import { bufferOf } from './formats/scalars.ts';
import { XML_DECLARATION, parseXml, writeXml } from './formats/xml.ts';

export const TEXT = 'text/plain';
export const XML = 'text/xml';
export const JSON_TYPE = 'application/json';
export const BINARY = 'application/octet-stream';
const PROTOBUF_TYPES = ['application/x-protobuf', 'application/protobuf'];
/** The media types of messages. A client without a preference gets the first. */
export const MESSAGE_TYPES: readonly string[] = [XML, JSON_TYPE, ...PROTOBUF_TYPES];

/** Rows of a body that are handled in one iteration of the event loop. */
const SLICE_LENGTH = 1000;

export const isProtobuf = (type: string): boolean => PROTOBUF_TYPES.includes(type);

/**
 * Returns the bytes that percent-encoded text stands for; `+` is a space unless `keepsPlus`. Any
 * byte may be encoded, where HBase takes only UTF-8. Throws RestError.
 */
export function percentDecode(text: string, keepsPlus = false): Buffer {
  if (/%(?![\da-f]{2})/i.test(text)) {
    throw new RestError(400, `'${text}' has a % without two hex digits: write a % as %25`);
  }
  const decoded = (keepsPlus ? text : text.replaceAll('+', ' ')).replace(/%(..)/g, (_, hex) =>
    String.fromCharCode(Number.parseInt(hex as string, 16)),
  );
  return Buffer.from(decoded, 'latin1');
}

export class Call {
  readonly request: RestRequest;
  /** Still percent-encoded. */
  readonly path: string;
  /** The table or namespace in the path. */
  name = '';
  /** What follows the resource's name in the path, still percent-encoded. */
  tail = '';
  /** The size of the body, once `read` has read it. */
  bodyBytes = 0;
  /** When the request began, in Unix milliseconds. */
  readonly startMs: number;
  readonly #query: readonly string[];
  readonly #timers: Timers;

  constructor(request: RestRequest, { clock, timers }: Pick<Env, 'clock' | 'timers'>) {
    this.startMs = clock.nowMs();
    this.#timers = timers;
    this.request = request;
    const [path, ...query] = request.target.replace(/^https?:\/\/[^/]*/i, '').split('?');
    this.path = path!;
    this.#query = query.join('?').split('&');
  }

  /** The resource's URL, for a `Location` header. */
  get url(): string {
    return this.request.origin + this.path.replace(/\/$/, '');
  }

  header(name: string): string | undefined {
    return this.request.headers[name]?.toString();
  }

  /** Returns all values of a query parameter, still percent-encoded. */
  encodedParameters(name: string): string[] {
    return this.#query
      .filter((pair) => pair === name || pair.startsWith(`${name}=`))
      .map((pair) => pair.slice(name.length + 1));
  }

  /** Returns all values of a query parameter as bytes. */
  parameters(name: string): Buffer[] {
    return this.encodedParameters(name).map((value) => percentDecode(value));
  }

  /** Returns the first value of a query parameter as `parse` converts it; undefined without one. */
  parameter<T>(name: string, parse: (text: string, what: string) => T): T | undefined {
    const [value] = this.parameters(name);
    return value === undefined ? undefined : parse(value.toString(), `the parameter ${name}`);
  }

  /** The body's media type, without parameters; '' if the request names none. */
  get bodyType(): string {
    return (this.header('content-type') ?? '').split(';', 1)[0]!.trim().toLowerCase();
  }

  /** Returns the response's media type. Throws RestError if the client accepts none of these. */
  accept(offered: readonly string[]): string {
    const type = this.request.chooseType(offered);
    if (type === undefined) throw new RestError(406, `accept one of ${offered.join(', ')}`);
    return type;
  }

  /** Returns the decoded body; `absent` stands for an empty one. Throws RestError. */
  async read<T>(message: Message<T>, absent?: T): Promise<T> {
    const type = this.bodyType;
    const body = bufferOf(await this.request.readBody());
    this.bodyBytes = body.length;
    if (body.length === 0 && absent !== undefined) return absent;
    if (!MESSAGE_TYPES.includes(type)) {
      throw new RestError(415, `send a ${message.name} as ${MESSAGE_TYPES.join(', ')}`);
    }
    try {
      return (await this.#decode(message, type, body)) as T;
    } catch (error) {
      const reason = `cannot read the ${message.name}: ${toError(error).message}`;
      // HBase's status for JSON that does not parse.
      if (error instanceof SyntaxError) throw new RestError(500, reason);
      throw error instanceof StoreException ? new RestError(400, reason) : error;
    }
  }

  async #decode(message: Message, type: string, body: Buffer): Promise<Members> {
    if (isProtobuf(type)) return this.#decodeProtobuf(message, body);
    const seen = { count: 0 };
    const read = async (text: string): Promise<Members> =>
      readJson(message, type === XML ? await parseXml(message, text, seen) : parseJson(text, seen));
    const bytes = await decodeWhole(body, { name: 'the body', remedy: 'send UTF-8' });
    if (message !== CELL_SET) return read(bytes.toString());
    const pieces: unknown[] = [];
    for (const text of (type === XML ? xmlPieces : jsonPieces)(bytes)) {
      if (pieces.length > 0) await this.#yieldToLoop();
      pieces.push((await read(text))['Row']);
      seen.count -= WRAPPER_VALUES;
    }
    return { Row: pieces.flat() };
  }

  async #decodeProtobuf(message: Message, body: Buffer): Promise<Members> {
    const fills: (() => Promise<void>)[] = [];
    const members = readProtobuf(message, body, (items, read) => {
      const list: unknown[] = [];
      fills.push(() => this.inSlices(items, (slice) => void list.push(...slice.map(read))));
      return list;
    });
    for (const fill of fills) await fill();
    return members;
  }

  #yieldToLoop(): Promise<void> {
    return yieldToLoop(this.#timers);
  }

  /** Runs `work` on consecutive slices of `items`, and lets other requests run between them. */
  async inSlices<T>(
    items: readonly T[],
    work: (slice: T[]) => Promise<void> | void,
  ): Promise<void> {
    for (let at = 0; at < items.length; at += SLICE_LENGTH) {
      if (at > 0) await this.#yieldToLoop();
      await work(items.slice(at, at + SLICE_LENGTH));
    }
  }

  /** Returns a message in the format that the client accepts; `text` is its plain-text form. */
  respond<T>(
    message: Message<T>,
    value: T,
    options: { text: string; headers?: RestResponse['headers']; types?: readonly string[] },
  ): RestResponse {
    const type = this.accept([TEXT, ...(options.types ?? MESSAGE_TYPES)]);
    const body = type === TEXT ? Buffer.from(options.text) : encode(type, message, value);
    return { status: 200, headers: { ...options.headers, 'Content-Type': type }, body };
  }
}

/** Returns a message in one of `MESSAGE_TYPES`. */
export function encode<T>(type: string, message: Message<T>, value: T): Uint8Array {
  const members = value as Members;
  if (isProtobuf(type)) return writeProtobuf(message, members);
  if (type === XML) return Buffer.from(XML_DECLARATION + writeXml(message, members));
  return Buffer.from(writeJson(message, members));
}
