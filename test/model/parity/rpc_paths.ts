/** The paths through HBase's RPC protocol: Mutate, and Multi with plain and atomic actions. */
import { joinHalves, u16, u32 } from '../../../src/base/cell/index.ts';
import { splitColumn, toValueBytes } from '../../../src/base/model/index.ts';
import { toByteMutation } from '../../../src/base/mutation/index.ts';
import { fieldsOf, message, nested, region } from '../../unit/server/rpc/messages.ts';
import { cellText } from './harness.ts';

/** By their numbers in HBase's CompareType. */
const OPERATORS = [
  'LESS',
  'LESS_OR_EQUAL',
  'EQUAL',
  'NOT_EQUAL',
  'GREATER_OR_EQUAL',
  'GREATER',
  'NO_OP',
];

const hasNoFilter = ({ condition }) => condition?.filter === undefined;

export const RPC_PATHS = [
  {
    name: 'RPC Mutate',
    supports: (step) => step.mutations.length === 1 && hasNoFilter(step),
    run: mutate,
  },
  { name: 'RPC Multi', supports: hasNoFilter, run: multi },
];

async function mutate({ store, client }, { tableName, row, mutations, condition }) {
  const mutation = toByteMutation(mutations[0]);
  const [{ name }] = await store.regions(tableName);
  const request = message((w) => {
    region(w, name);
    nested(w, 2, (inner) => writeMutation(inner, mutation));
    if (condition) nested(w, 3, (inner) => writeCondition(inner, row, condition));
  });
  const answer = await client.call('Mutate', request, mutation.cells);
  return { processed: fieldsOf(answer.message).get(2)?.[0] !== 0n, cells: cellsIn(answer.cells) };
}

async function multi({ store, client }, { tableName, row, mutations: given, condition }) {
  const mutations = given.map(toByteMutation);
  const [{ name }] = await store.regions(tableName);
  const request = message((outer) =>
    nested(outer, 1, (w) => {
      region(w, name);
      if (mutations.length > 1) w.bool(2, true);
      for (const [index, mutation] of mutations.entries()) {
        nested(w, 3, (action) => {
          action.uint32(1, index);
          nested(action, 2, (inner) => writeMutation(inner, mutation));
        });
      }
      if (condition) nested(w, 4, (inner) => writeCondition(inner, row, condition));
    }),
  );
  const answer = await client.call('Multi', request, Buffer.concat(mutations.map((m) => m.cells)));
  const result = fieldsOf(fieldsOf(answer.message).get(1)[0]);
  const exception = result.get(2)?.[0] ?? fieldsOf(result.get(1)[0]).get(3)?.[0];
  if (exception !== undefined) {
    const className = Buffer.from(fieldsOf(exception).get(1)[0]).toString().replace(/.*\./, '');
    throw Object.assign(new Error(className), { className });
  }
  return { processed: result.get(3)?.[0] !== 0n, cells: cellsIn(answer.cells) };
}

function writeMutation(w, mutation) {
  const { cells, to, timeRange } = mutation;
  w.bytes(1, mutation.row);
  w.uint32(2, mutation.type);
  w.bigint(4, joinHalves(mutation.timestampHigh, mutation.timestampLow));
  if (mutation.ttlMs > 0) writeAttribute(w, '_ttl', toValueBytes(BigInt(mutation.ttlMs)));
  if (!mutation.returnResults) writeAttribute(w, '_rr_', Uint8Array.of(0));
  w.uint32(6, mutation.durability);
  nested(w, 7, (range) => {
    range.bigint(1, joinHalves(timeRange.minHigh, timeRange.minLow));
    range.bigint(2, joinHalves(timeRange.maxHigh, timeRange.maxLow));
  });
  let count = 0;
  for (let at = 0; at < to; at += 4 + u32(cells, at)) count++;
  w.uint32(8, count);
}

function writeAttribute(w, name, value) {
  nested(w, 5, (attribute) => {
    attribute.string(1, name);
    attribute.bytes(2, value);
  });
}

function writeCondition(w, row, { column, operator = 'EQUAL', value, timeRange }) {
  const { family, qualifier } = splitColumn(column);
  w.bytes(1, row);
  w.string(2, family);
  w.bytes(3, qualifier);
  w.uint32(4, OPERATORS.indexOf(operator));
  nested(w, 5, (comparator) => {
    comparator.string(1, 'org.apache.hadoop.hbase.filter.BinaryComparator');
    nested(comparator, 2, (body) => nested(body, 1, (c) => c.bytes(1, toValueBytes(value ?? ''))));
  });
  if (timeRange === undefined) return;
  nested(w, 6, (range) => {
    range.bigint(1, BigInt(timeRange.min));
    range.bigint(2, BigInt(timeRange.max));
  });
}

function cellsIn(block) {
  const buf = Buffer.from(block);
  const texts = [];
  for (let at = 0; at < buf.length; at += 4 + u32(buf, at)) {
    const keyEnd = at + 12 + u32(buf, at + 4);
    const familyAt = at + 15 + u16(buf, at + 12);
    const qualifierAt = familyAt + buf[familyAt - 1];
    const family = buf.toString('latin1', familyAt, qualifierAt);
    const value = buf.subarray(keyEnd, keyEnd + u32(buf, at + 8));
    texts.push(cellText(family, buf.subarray(qualifierAt, keyEnd - 9), value));
  }
  return texts;
}
