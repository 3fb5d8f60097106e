/** The fuzz target for Thrift's two protocols. An input is the bytes of a connection. */
import assert from 'node:assert/strict';
import { ApplicationError } from '../../../src/server/gateway/thrift/errors.ts';
import { PROTOCOLS, RequestSplitter } from '../../../src/server/gateway/thrift/index.ts';
import { FORMAT_HEAD_SIZE, detectFormat } from '../../../src/server/net/thrift_format.ts';
import {
  T_BOOL,
  T_I64,
  T_LIST,
  T_MAP,
  T_STRING,
  T_STRUCT,
} from '../../../src/server/gateway/thrift/protocols.ts';
import { Output } from '../../../src/server/gateway/thrift/transports.ts';
import type { FuzzTarget } from './target.ts';

export const thrift: FuzzTarget = {
  seeds: async () =>
    Object.values(PROTOCOLS).map(({ Writer }) => {
      const writer = new Writer(new Output());
      writer.writeMessageBegin('getRow', 1, 300);
      writer.writeFieldBegin(T_BOOL, 1);
      writer.writeBool(true);
      writer.writeFieldBegin(T_MAP, 20);
      writer.writeMapBegin(T_STRING, T_LIST, 1);
      writer.writeString('key');
      writer.writeListBegin(T_I64, 1);
      writer.writeHalves(-5, 7);
      writer.writeFieldStop();
      return writer.trans.buf.subarray(0, writer.trans.at);
    }),
  async run(input) {
    const format = input.length < FORMAT_HEAD_SIZE ? null : detectFormat(input);
    if (format === null) return;
    const protocol = PROTOCOLS[format.protocol];
    const splitter = new RequestSplitter(protocol, { ...format, bytesMax: 1 << 20 });
    splitter.push(input);
    try {
      for (let request; (request = splitter.next()) !== null;) {
        const reader = new protocol.Reader(request);
        reader.readMessageBegin();
        reader.skip(T_STRUCT);
        assert.ok(format.isFramed || request.at === request.end, 'the splitter finds the same end');
      }
    } catch (error) {
      if (!(error instanceof ApplicationError)) throw error;
    }
  },
};
