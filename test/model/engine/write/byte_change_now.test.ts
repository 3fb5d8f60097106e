/** Mutations from the wire that read their row: the way without waiting against the general way, which a held row lock forces. */
import { expect, test } from 'vitest';
import {
  LATEST,
  TYPE_DELETE_COLUMN,
  TYPE_PUT,
  keyValueSize,
  putU32,
  writeKeyValue,
} from '../../../../src/base/cell/index.ts';
import { ByteRows } from '../../../../src/core/engine/index.ts';
import {
  MUTATE_DELETE,
  MUTATE_INCREMENT,
  MUTATE_PUT,
} from '../../../../src/base/mutation/index.ts';
import type { EmbeddedConnection, TableState } from '../../../../src/core/engine/index.ts';
import type {
  ByteCondition,
  ByteMutation,
  MutateType,
} from '../../../../src/base/mutation/index.ts';
import { Meter, comparatorOf } from '../../../../src/base/filter/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import { ALL_TIME } from '../../../../src/base/model/index.ts';
import type { CompareOperator } from '../../../../src/base/model/index.ts';
import { contentOf, start } from '../../../support/store.ts';
import { seeds } from '../../../support/rounds.ts';

const STEPS = 250;
/** Ahead of the clock, so that stamps follow from the steps alone. */
const AHEAD = 2n ** 50n;
const OPERATORS: readonly CompareOperator[] = ['EQUAL', 'NOT_EQUAL', 'LESS', 'GREATER_OR_EQUAL'];

const bytes = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text, 'latin1'));
const counter = (value: bigint): Uint8Array => {
  const buf = Buffer.alloc(8);
  buf.writeBigInt64BE(BigInt.asIntN(64, value));
  return Uint8Array.from(buf);
};

function mutationOf(
  type: MutateType,
  row: string,
  column: string,
  value: Uint8Array,
  timestamp: bigint = LATEST,
): ByteMutation {
  const [family = '', qualifier = ''] = column.split(':');
  const cell = {
    row: bytes(row),
    family: bytes(family),
    qualifier: bytes(qualifier),
    timestampHigh: Number(timestamp >> 32n),
    timestampLow: Number(timestamp & 0xffffffffn),
    type: type === MUTATE_DELETE ? TYPE_DELETE_COLUMN : TYPE_PUT,
    value,
    tags: new Uint8Array(0),
  };
  const size = keyValueSize(row.length, family.length, qualifier.length, value.length, 0);
  const cells = new Uint8Array(4 + size);
  putU32(cells, 0, size);
  writeKeyValue(cells, 4, cell);
  return {
    type,
    row: cell.row,
    cells,
    from: 0,
    to: cells.length,
    timestampHigh: 0x7fffffff,
    timestampLow: 0xffffffff,
    durability: 0,
    ttlMs: 0,
    timeRange: ALL_TIME,
    returnResults: true,
    nonce: null,
  };
}

function conditionOf(
  row: string,
  column: string,
  operator: CompareOperator,
  value: Uint8Array,
): ByteCondition {
  const [family = '', qualifier = ''] = column.split(':');
  const comparator = comparatorOf({ type: 'BinaryComparator', value }, new Meter());
  const isEmpty = value.length === 0;
  const comparison = { family, qualifier: bytes(qualifier), operator, comparator, isEmpty };
  return { row: bytes(row), comparison, filter: null, timeRange: ALL_TIME };
}

/** Makes the mutation and tells its answer or error. With `isHeld` the row is held at first, so that it has to wait. */
async function answerOf(
  rows: ByteRows,
  table: TableState,
  mutation: ByteMutation,
  condition: ByteCondition | null,
  isHeld: boolean,
): Promise<string> {
  const { locks } = table.regionOf(mutation.row);
  if (isHeld) locks.tryAcquire(mutation.row);
  const answered = rows.mutateRow(table.name, [mutation], condition);
  if (isHeld) locks.release(mutation.row);
  try {
    const { processed, result } = await answered;
    const cells = result?.cells.map(({ ts, value }) => {
      const text = Buffer.from(value).toString('hex');
      return ts < AHEAD ? text : `${text}@${ts}`;
    });
    return `${processed} ${cells?.join(' ')}`;
  } catch (error) {
    return String(error);
  }
}

/** Random changes of a counter and a value beside it: what they answered, and what is there in the end. */
async function play(
  connection: EmbeddedConnection,
  seed: number,
  isHeld: boolean,
): Promise<string[]> {
  let state = seed;
  const next = (bound: number): number => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
  const table = connection.engine.catalog.enabled('t');
  const rows = new ByteRows(connection.engine, { isHBase: true });
  const told: string[] = [];
  for (let i = 0; i < STEPS; i++) {
    const row = `r${next(3)}`;
    const column = ['f:c', 'f:d', 'f:c', 'f:c', 'missing:c'][next(40) === 0 ? 4 : next(4)]!;
    const stamp = next(4) === 0 ? AHEAD + BigInt(next(4 * STEPS)) : LATEST;
    const value = [
      counter(BigInt(next(4)) - 1n),
      counter(2n ** 63n - 1n),
      counter(0xffffffffn),
      bytes('short'),
    ][next(20) < 15 ? 0 : next(4)]!;
    const kind = [MUTATE_INCREMENT, MUTATE_PUT, MUTATE_INCREMENT, MUTATE_DELETE] as const;
    const type = kind[next(16) === 0 ? 3 : next(3)]!;
    const mutation = mutationOf(
      type,
      row,
      column,
      type === MUTATE_DELETE ? bytes('') : value,
      stamp,
    );
    const wanted = [counter(BigInt(next(4))), bytes(''), counter(-1n)][next(3)]!;
    const operator = OPERATORS[next(OPERATORS.length)]!;
    const on = next(30) === 0 ? 'missing:c' : 'f:c';
    const condition = next(2) === 0 ? conditionOf(row, on, operator, wanted) : null;
    told.push(await answerOf(rows, table, mutation, condition, isHeld));
    if (next(50) === 0) await connection.admin.flush('t');
  }
  const content = await contentOf(connection, 't');
  return [
    ...told,
    ...content.map((line) =>
      BigInt(/@(\d+)/.exec(line)![1]!) < AHEAD ? line.replace(/@\d+/, '') : line,
    ),
  ];
}

test.each(seeds(4))('as by the general way, seed %i', async (seed) => {
  const told: string[][] = [];
  for (const isHeld of [false, true]) {
    const env = simEnv({ seed });
    const connection = await env.drive(start(env));
    await env.drive(
      connection.admin.createTable({ name: 't', families: [{ name: 'f', VERSIONS: 3 }] }),
    );
    told.push(await env.drive(play(connection, seed, isHeld)));
    await env.drive(connection.close());
  }
  expect(told[0]!.some((line) => line.startsWith('true'))).toBe(true);
  expect(told[0]!.some((line) => line.startsWith('false'))).toBe(true);
  expect(told[0]).toEqual(told[1]);
});

test('sums go over the words and around the end, as in Java', async () => {
  const env = simEnv({ seed: 9 });
  const connection = await env.drive(start(env));
  await env.drive(connection.admin.createTable({ name: 't', families: ['f'] }));
  const table = connection.engine.catalog.enabled('t');
  const rows = new ByteRows(connection.engine, { isHBase: true });
  const sums: string[] = [];
  for (const amount of [0xffffffffn, 1n, -1n, 2n ** 63n - 1n, -(2n ** 63n)]) {
    const mutation = mutationOf(MUTATE_INCREMENT, 'r', 'f:c', counter(amount));
    const { result } = await env.drive(rows.mutateRow(table.name, [mutation], null));
    sums.push(Buffer.from(result!.cells[0]!.value).toString('hex'));
  }
  expect(sums).toEqual([
    '00000000ffffffff',
    '0000000100000000',
    '00000000ffffffff',
    '80000000fffffffe',
    '00000000fffffffe',
  ]);
  await env.drive(connection.close());
});

test.each(['plain', 'with options', 'from the wire'] as const)(
  'a hot counter stays with the clock, unless its versions are kept: %s',
  async (way) => {
    const env = simEnv({ seed: 1 });
    const connection = await env.drive(start(env));
    await env.drive(
      connection.admin.createTable({ name: 't', families: ['f', { name: 'v', VERSIONS: 1000 }] }),
    );
    const table = connection.table('t');
    const rows = new ByteRows(connection.engine, { isHBase: true });
    const increment = (column: string): Promise<unknown> =>
      way === 'from the wire'
        ? rows.mutateRow('t', [mutationOf(MUTATE_INCREMENT, 'r', column, counter(1n))], null)
        : table.increment(
            'r',
            { [column]: 1 },
            way === 'plain' ? undefined : { timeRange: { min: 1 } },
          );
    const heat = (column: string): Promise<unknown> =>
      env.drive(Promise.all(Array.from({ length: 300 }, () => increment(column))));
    await heat('f:c');
    await env.drive(connection.admin.flush('t'));
    expect((await env.drive(table.get('r')))?.int64('f:c')).toBe(300n);
    await heat('f:c');
    await env.drive(table.put('r', { 'f:c': 0n }));
    expect((await env.drive(table.get('r')))?.int64('f:c')).toBe(0n);
    await heat('f:c');
    await env.drive(table.delete('r'));
    expect(await env.drive(table.get('r'))).toBeNull();
    await heat('v:c');
    expect((await env.drive(table.get('r', { versions: 1000 })))?.cells).toHaveLength(300);
    await env.drive(connection.close());
  },
);

test('sums are exact on both sides of what a double holds', async () => {
  const env = simEnv({ seed: 1 });
  const connection = await env.drive(start(env));
  await env.drive(connection.admin.createTable({ name: 't', families: ['f'] }));
  const table = connection.table('t');
  const edges = [2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 54n - 3n, 2n ** 63n - 1n];
  for (const old of edges.flatMap((edge) => [edge, -edge])) {
    for (const amount of [10, -10, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER]) {
      await env.drive(table.put('r', { 'f:c': old }));
      const { result } = await env.drive(table.increment('r', { 'f:c': amount }));
      expect(result?.int64('f:c')).toBe(BigInt.asIntN(64, old + BigInt(amount)));
    }
  }
  await env.drive(connection.close());
});
