/**
 * Replays the requests recorded from HBase 2.6.1's REST gateway. Statuses, headers and bodies must
 * be the same, except for the clock, addresses, region names and load, and the reason of an error.
 */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startServer } from '../../../../../src/server/index.ts';
import type { RunningServer } from '../../../../../src/server/index.ts';
import { PROTOBUF, send } from './support.ts';
import { fieldsOf } from '../../rpc/messages.ts';

interface Pair {
  name: string;
  method: string;
  path: string;
  headers: Record<string, string>;
  body: string | null;
  status: number;
  location: string | null;
  type: string | null;
  cache: string | null;
  timestamp?: string;
  answer: string;
}

const PAIRS = JSON.parse(
  readFileSync(new URL('../../../../support/golden/rest/pairs.json', import.meta.url), 'utf8'),
) as Pair[];

let server: RunningServer;
let scanner = '';
beforeAll(async () => {
  server = await startServer({ rest: { port: 0 } });
  // The recorded cluster had this table, too.
  const name = 'gohbase_test_1796040021963002168';
  await server.connection.admin.createTable({ name, families: ['f'] });
});
afterAll(() => server.close());

const withoutId = (path: string, id: string): string => path.replace(/(?<=\/scanner\/)\w+/, id);

/** Returns the field numbers of a message, and those of the first message at each step of `path`. */
function shapeOf(message: Uint8Array, path: readonly number[]): string {
  const fields = fieldsOf(message);
  const [step, ...steps] = path;
  const inner = step === undefined ? '' : shapeOf(fields.get(step)![0] as Uint8Array, steps);
  return `${[...fields.keys()].join()}(${inner})`;
}

/** Returns the part of a body that does not depend on the cluster or the time. */
function stable({ path, type }: Pair, body: Buffer): string {
  const text = body.toString('latin1');
  if (type === PROTOBUF) {
    // A load has a double, which `fieldsOf` does not read.
    if (path === '/status/cluster') return shapeOf(body.subarray(0, -9), [1, 6]) + text.at(-9);
    if (path.endsWith('/regions')) return shapeOf(body, [2]);
    return text.replace(/(?<=f:a.)[\x80-\xff]{5}[^\x80-\xff](?=")/s, 'NOW');
  }
  const general = text
    .replace(/\b1\d{12}\b/g, 'NOW')
    .replace(/(?:localhost|127\.0\.0\.1):\d+/g, 'HOST')
    .replace(/\.[\da-f]{32}\./g, '.')
    .replace('-hadoop3', '');
  if (path !== '/status/cluster') return general;
  // The words of a status, in their order.
  const unnamed = general.replace(/"[\w+/=]{18,}"(?!:)|^ {8}\S+,.*$/gm, '');
  return [...new Set(unnamed.match(/[a-z]+/gi))].join(' ');
}

test.each(PAIRS)('$method $path: $name', async (pair) => {
  const body = pair.body === null ? undefined : Buffer.from(pair.body, 'base64');
  const line = `${pair.method} ${withoutId(pair.path, scanner)}`;
  const reply = await send(server.addresses.rest!, line, body, pair.headers);
  const { location, 'content-type': type = null, 'cache-control': cache = null } = reply.headers;
  scanner = /\/scanner\/(\w+)$/.exec(location ?? '')?.[1] ?? scanner;
  const answer = Buffer.from(pair.answer, 'base64');

  expect(reply.status, reply.text).toBe(pair.status);
  if (pair.status >= 400) {
    expect(reply.text.slice(0, answer.length)).toBe(answer.toString());
    return;
  }
  expect({ type, cache, location, timestamp: reply.headers['x-timestamp'] }).toEqual({
    type: pair.type,
    cache: pair.cache,
    location: pair.location
      ? server.addresses.rest! + withoutId(pair.location, scanner)
      : undefined,
    timestamp: pair.timestamp,
  });
  expect(stable(pair, reply.body)).toBe(stable(pair, answer));
});
