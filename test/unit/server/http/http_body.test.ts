/** Bodies of requests: whole, cut off, or of a connection that is gone before they are read. */
import { PassThrough } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RequestMemory } from '../../../../src/server/memory/index.ts';
import { BODIES_BYTES_MAX, UnreadBody, bodyOf } from '../../../../src/server/http/api/body.ts';
import { streamLoad } from '../../../../src/server/http/api/load_bodies.ts';
import { readWholeBody } from '../../../../src/server/http/body_reader.ts';
import type { LoadStream } from '../../../../src/core/two_phase/index.ts';

const requestOf = (stream: PassThrough, memory: RequestMemory) => ({
  body: new UnreadBody(stream, memory.pool('json', BODIES_BYTES_MAX).hold()),
  headers: {},
});

function read(stream: PassThrough, bytesMax: number, memory = new RequestMemory()) {
  const body = bodyOf(requestOf(stream, memory), bytesMax)!;
  return readWholeBody(body).finally(() => body.hold.set(0));
}

test('a body in pieces', async () => {
  const body = new PassThrough();
  const bytes = read(body, 100);
  body.write('one ');
  body.end('two');
  expect(Buffer.from(await bytes).toString()).toBe('one two');
});

test('a body that is too large', async () => {
  const body = new PassThrough();
  const bytes = read(body, 5);
  body.end('123456');
  await expect(bytes).rejects.toThrow('the body is larger than 5 bytes');
});

test.each(['before', 'while'])('a connection that ends %s its body is read', async (when) => {
  const body = new PassThrough();
  body.write('half');
  if (when === 'before') {
    body.destroy();
    await setImmediate();
  }
  const bytes = read(body, 100);
  body.destroy();
  await expect(bytes).rejects.toThrow('the connection ended within a request');
});

test('loads share their memory, and release it however they end', async () => {
  const memory = new RequestMemory();
  memory.pool('loads', 10);
  const counting: LoadStream = {
    add: async () => undefined,
    discard: async () => undefined,
    finish: async (piece) => {
      const bytes = 'cells' in piece ? piece.cells.length : 0;
      return { seq: 0, rows: 0, cells: 0, bytes, duplicate: false };
    },
  };
  const options = { format: 'cells', bytesMax: 100, memory } as const;
  const load = async (body: PassThrough) =>
    (await streamLoad(requestOf(body, memory), options, counting)).bytes;
  const whole = (size: number) => load(new PassThrough().end(Buffer.alloc(size)));
  const slow = new PassThrough();
  slow.write(Buffer.alloc(6));
  const first = load(slow);
  await expect(whole(5)).rejects.toMatchObject({ code: 'STAGING_FULL', retryable: true });
  expect(await whole(4)).toBe(4);
  slow.destroy();
  await expect(first).rejects.toThrow('the connection ended');
  expect([await whole(100), memory.bytes]).toEqual([100, 0]);
});

test('a large body is refused while others fill the pool of its server', async () => {
  const mebibyte = Buffer.alloc(1024 * 1024);
  const [server, other] = [new RequestMemory(), new RequestMemory()];
  const whole = async (bytes: Buffer, on = server) =>
    (await read(new PassThrough().end(bytes), Infinity, on)).length;
  const slow = new PassThrough();
  const first = read(slow, Infinity, server);
  for (let i = 1; i < BODIES_BYTES_MAX / mebibyte.length; i++) slow.write(mebibyte);
  await setImmediate();
  expect(await whole(mebibyte)).toBe(mebibyte.length);
  // The oldest body may exceed the limit.
  slow.write(mebibyte);
  slow.write(mebibyte);
  await setImmediate();
  await expect(whole(mebibyte)).rejects.toMatchObject({ statusCode: 503, error: 'SERVER_BUSY' });
  expect(await whole(mebibyte.subarray(0, 1000))).toBe(1000);
  expect(await whole(mebibyte, other)).toBe(mebibyte.length);
  slow.destroy();
  await expect(first).rejects.toThrow('the connection ended');
  expect(await whole(mebibyte)).toBe(mebibyte.length);
});
