/** Requests are found in any division of their bytes, in linear time, and bad bytes are refused. */
import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { ApplicationError } from '../../../../../src/server/gateway/thrift/errors.ts';
import {
  RequestSplitter,
  PROTOCOLS as protocols,
} from '../../../../../src/server/gateway/thrift/index.ts';
import { detectFormat } from '../../../../../src/server/net/thrift_format.ts';
import { Input } from '../../../../../src/server/gateway/thrift/transports.ts';
import { FORMATS, encodeCall } from './client.ts';

const ARGS = [
  't',
  [{ 1: true, 2: 'f:q', 40: -5n }, { 1: false }],
  new Map([['k', [1, 2]]]),
  [],
  '',
];

describe.each(FORMATS)('$protocol, framed $isFramed', (format) => {
  const call = encodeCall(format, 'get', ARGS);
  const detected = detectFormat(call.subarray(0, 8))!;
  const splitterOf = (bytesMax = 1 << 20) =>
    new RequestSplitter(protocols[detected.protocol], { ...detected, bytesMax });

  /** Returns the requests, which are read only after all chunks have been pushed. */
  function split(bytes: Buffer, size: number, splitter = splitterOf()): Buffer[] {
    const requests: Input[] = [];
    for (let at = 0; at < bytes.length; at += size) {
      splitter.push(bytes.subarray(at, at + size));
      for (let one = splitter.next(); one !== null; one = splitter.next()) requests.push(one);
    }
    return requests.map(({ buf, at, end }) => buf.subarray(at, end));
  }

  test('chunks of every size give the same requests', () => {
    const body = call.subarray(format.isFramed ? 4 : 0).toString('hex');
    for (let size = 1; size <= call.length + 1; size++) {
      const requests = split(Buffer.concat([call, call, call]), size);
      expect(requests.map((one) => one.toString('hex')).join()).toBe([body, body, body].join());
    }
  });

  test('a large request is not parsed again for each chunk', () => {
    const large = encodeCall(format, 'get', [Array.from({ length: 500 }, () => 'abc')]);
    using take = vi.spyOn(Input.prototype, 'take');
    expect(split(large, 20)).toHaveLength(1);
    expect(take.mock.calls.length).toBeLessThan(2 * large.length);
  });

  test('a request over the limit is refused before it has arrived', () => {
    const start = encodeCall(format, 'get', ['x'.repeat(2000)]).subarray(0, 40);
    expect(() => split(start, 40, splitterOf(1000))).toThrow('the limit is 1000');
  });

  test('damaged bytes throw only the protocol error', async () => {
    const damage = fc.array(fc.tuple(fc.nat(call.length - 1), fc.nat(255)), { maxLength: 4 });
    const property = fc.property(damage, (changes) => {
      const bytes = Buffer.from(call);
      for (const [at, byte] of changes) bytes[at] = byte;
      try {
        return split(bytes, 7).every((request) => request.length <= bytes.length);
      } catch (error) {
        return error instanceof ApplicationError;
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 200 });
  });
});

test.each([
  ['a list of 2^31-1 elements', '0f00010c7fffffff', 'elements'],
  ['a negative size', '0f00010cffffffff', 'size -1'],
  ['structs within structs', '0c0001'.repeat(100), 'nested deeper'],
])('%s is refused', (_, fields, text) => {
  const splitter = new RequestSplitter(protocols.binary, { isFramed: false, bytesMax: 1000 });
  splitter.push(Buffer.from(`800100010000000000000000${fields}`, 'hex'));
  expect(() => splitter.next()).toThrow(text);
});

test.each([
  ['ZooKeeper', '0000002d00000000'],
  ['SASL', '0100000006475353'],
  ['TLS', '1603010200010001'],
  ['HTTP', Buffer.from('POST / H').toString('hex')],
])('%s is not taken for Thrift', (_, head) => {
  expect(detectFormat(Buffer.from(head, 'hex'))).toBeNull();
});
