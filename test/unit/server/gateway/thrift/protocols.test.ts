/** Cellar reads and writes the bytes that Apache's `thrift` package writes. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PROTOCOLS } from '../../../../../src/server/gateway/thrift/index.ts';
import * as types from '../../../../../src/server/gateway/thrift/protocols.ts';
import { Input, Output } from '../../../../../src/server/gateway/thrift/transports.ts';
import { encodeCall } from './client.ts';

const scalars: fc.Arbitrary<unknown>[] = [
  fc.boolean(),
  fc.integer(),
  fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
  fc.string(),
];
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    ...scalars,
    ...scalars.map((one) => fc.array(one, { maxLength: 20, size: 'max' })),
    fc.array(fc.tuple(fc.string(), fc.boolean())).map((entries) => new Map(entries)),
    fc.dictionary(fc.integer({ min: 1, max: 60 }).map(String), tie('value'), {
      noNullPrototype: true,
    }),
  ),
}));

/** Reads a value, writes it again, and returns it. */
function copy(reader: types.Reader, writer: types.Writer, type: number): unknown {
  const pass = <T>(read: T, write: (one: T) => void) => (write(read), read);
  if (type === types.T_BOOL) return pass(reader.readBool(), (one) => writer.writeBool(one));
  if (type === types.T_I32) return pass(reader.readI32(), (one) => writer.writeI32(one));
  if (type === types.T_STRING) return pass(reader.readString(), (one) => writer.writeString(one));
  if (type === types.T_I64)
    return pass(reader.readI64(), (one) =>
      writer.writeHalves(Number(one >> 32n), Number(one & 0xffff_ffffn)),
    );
  if (type === types.T_LIST) {
    const { etype, size } = reader.readListBegin();
    writer.writeListBegin(etype, size);
    return Array.from({ length: size }, () => copy(reader, writer, etype));
  }
  if (type === types.T_MAP) {
    const { ktype, vtype, size } = reader.readMapBegin();
    writer.writeMapBegin(ktype, vtype, size);
    return new Map(
      Array.from({ length: size }, () => [
        copy(reader, writer, ktype),
        copy(reader, writer, vtype),
      ]),
    );
  }
  const struct = {};
  reader.readStructBegin();
  writer.writeStructBegin();
  for (let field; (field = reader.readFieldBegin()).ftype !== types.T_STOP;) {
    writer.writeFieldBegin(field.ftype, field.fid);
    struct[field.fid] = copy(reader, writer, field.ftype);
  }
  reader.readStructEnd();
  writer.writeFieldStop();
  writer.writeStructEnd();
  return struct;
}

test.each(['binary', 'compact'] as const)('%s', async (protocol) => {
  const { Reader, Writer } = PROTOCOLS[protocol];
  const check = (args: unknown[]) => {
    const bytes = encodeCall({ protocol, isFramed: false }, 'get', args);
    const [reader, skipper] = [0, 1].map(() => new Reader(new Input(bytes, 0, bytes.length)));
    const writer = new Writer(new Output());
    expect(reader.readMessageBegin()).toEqual({ name: 'get', type: 1, sequenceId: 7 });
    writer.writeMessageBegin('get', 1, 7);
    expect(Object.values(copy(reader, writer, types.T_STRUCT)!)).toEqual(args);
    expect(writer.trans.buf.toString('hex', 0, writer.trans.at)).toBe(bytes.toString('hex'));
    skipper.readMessageBegin();
    skipper.skip(types.T_STRUCT);
    expect(skipper.trans.at).toBe(bytes.length);
  };
  await fc.assert(fc.property(fc.array(value), check), { numRuns: 200, seed: 1 });
});
