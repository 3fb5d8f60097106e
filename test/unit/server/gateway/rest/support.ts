/** A REST gateway over a store in memory, and a client that sends exactly what it is given. */
import { request } from 'node:http';
import type { IncomingHttpHeaders } from 'node:http';
import { startServer } from '../../../../../src/server/index.ts';
import type { ServerOptions } from '../../../../../src/server/index.ts';

export const JSON_TYPE = 'application/json';
export const PROTOBUF = 'application/x-protobuf';
export const BINARY = 'application/octet-stream';

export interface Reply {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  readonly text: string;
}

export type Body = string | Uint8Array | object;
export type Headers = Record<string, string>;

/** Sends a request. An object is sent as JSON; JSON is accepted unless `headers` say otherwise. */
export function send(
  url: string,
  line: string,
  body?: Body,
  headers: Headers = { accept: JSON_TYPE },
): Promise<Reply> {
  const [method, path] = line.split(' ');
  const isJson = typeof body === 'object' && !(body instanceof Uint8Array);
  const bytes = body === undefined ? undefined : Buffer.from(isJson ? JSON.stringify(body) : body);
  const all = {
    ...(isJson && { 'content-type': JSON_TYPE }),
    ...(bytes && !('transfer-encoding' in headers) && { 'content-length': bytes.length }),
    ...headers,
  };
  return new Promise((resolve, reject) => {
    const sent = request(url, { method, path, headers: all }, (response) => {
      response.toArray().then((chunks: Buffer[]) => {
        const whole = Buffer.concat(chunks);
        const { statusCode: status = 0, headers: got } = response;
        resolve({ status, headers: got, body: whole, text: whole.toString() });
      }, reject);
    });
    sent.on('error', reject).end(bytes);
  });
}

/** Starts a gateway with the table `t`, whose family `f` keeps three versions. */
export async function startRest(options: ServerOptions = {}) {
  const server = await startServer({ rest: { port: 0 }, ...options });
  const { connection } = server;
  await connection.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 3 }, 'g'] });
  const url = server.addresses.rest!;
  return {
    server,
    url,
    admin: connection.admin,
    table: connection.table('t'),
    send: (line: string, body?: Body, headers?: Headers) => send(url, line, body, headers),
    [Symbol.asyncDispose]: () => server.close(),
  };
}

export const base64 = (text: string): string => Buffer.from(text, 'latin1').toString('base64');
const plain = (text: string): string => Buffer.from(text, 'base64').toString('latin1');

/** Returns a CellSet of one row from `[column, value, timestamp]`. */
export function cellSet(row: string, ...cells: [string, string, (number | string)?][]): object {
  const Cell = cells.map(([column, value, timestamp]) => ({
    column: base64(column),
    $: base64(value),
    timestamp,
  }));
  return { Row: [{ key: base64(row), Cell }] };
}

interface JsonRow {
  key: string;
  Cell: { column: string; $: string; timestamp: number; type?: string }[];
}

/** Returns `row/column=value` for each cell of a JSON response, with `@timestamp` if it is small. */
export function cellsOf({ text }: Reply): string[] {
  return (JSON.parse(text) as { Row: JsonRow[] }).Row.flatMap(({ key, Cell }) =>
    Cell.map(({ column, $, timestamp, type = '' }) => {
      const time = timestamp < 1e6 ? `@${timestamp}` : '';
      return `${plain(key)}/${plain(column)}=${plain($)}${type}${time}`;
    }),
  );
}
