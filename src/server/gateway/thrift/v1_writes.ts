/** The writes of Thrift 1 (HBase: thrift.ThriftHBaseServiceHandler). */
import { NO_BYTES, toStringBinary } from '../../../base/cell/index.ts';
import { IllegalArgumentException, toRow } from '../../../base/model/index.ts';
import type {
  CellInput,
  Column,
  DeleteSpec,
  Mutation,
  PutOptions,
} from '../../../base/model/index.ts';
import { BINARY, BOOL, I64, field, list, optional, struct } from './codecs.ts';
import type { Decoded } from './codecs.ts';
import { ILLEGAL_ARGUMENT, command, query, variants } from './method.ts';
import type { CallContext, Methods } from './method.ts';
import { finished, inParts, runBatch, withoutReplaced } from './operations.ts';
import type { Attributes, ColumnName } from './operations.ts';
import { Pace } from './pace.ts';
import { CELL_LIST } from './results.ts';
import { COLUMN, attributesAt, row, table } from './v1_columns.ts';

const MUTATION = struct('Mutation', {
  isDelete: field(1, BOOL, false),
  column: field(2, COLUMN),
  value: optional(3, BINARY),
  writeToWal: field(4, BOOL, true),
});
const MUTATIONS = list(MUTATION);
const BATCHES = list(
  struct('BatchMutation', { row: field(1, BINARY), mutations: field(2, MUTATIONS) }),
);
const INCREMENT = struct('TIncrement', {
  table,
  row,
  column: field(3, COLUMN),
  amount: field(4, I64, 0n),
});
const APPEND = struct('TAppend', {
  table,
  row,
  columns: field(3, list(COLUMN)),
  values: field(4, list(BINARY)),
});

type ColumnMutation = Decoded<typeof MUTATION>;
type Put = Extract<Mutation, { put: unknown }>;
type Delete = Extract<Mutation, { delete: unknown }>;

interface WriteArguments {
  readonly table: string;
  readonly attributes: Attributes;
  readonly timestamp?: bigint;
}

/**
 * `writeToWAL`, which clients set by default, keeps the table's durability. HBase makes it SYNC_WAL,
 * which here would weaken the default. The last mutation decides, as there.
 */
const durabilityOf = (last: ColumnMutation): 'SKIP_WAL' | undefined =>
  last.writeToWal ? undefined : 'SKIP_WAL';

/** Throws IllegalArgumentException for a family, where HBase drops the value or fails. */
function qualifierOf({ family, qualifier }: ColumnName): Uint8Array {
  if (qualifier !== null) return qualifier;
  const name = toStringBinary(Buffer.from(family.slice(0, 60)));
  throw new IllegalArgumentException(
    `the column '${name}' has no qualifier; write family:qualifier, or '${name}:' for the empty one`,
  );
}

const cellOf = (column: ColumnName, value: Uint8Array = NO_BYTES): CellInput => ({
  family: column.family,
  qualifier: qualifierOf(column),
  value,
});

/** Returns the put of the mutations that are no deletes; null if there are none. */
function putOf(
  key: Buffer,
  mutations: readonly ColumnMutation[],
  args: WriteArguments,
): Put | null {
  const values: CellInput[] = [];
  let last: ColumnMutation | undefined;
  for (const mutation of mutations) {
    if (mutation.isDelete) continue;
    values.push(cellOf(mutation.column, mutation.value));
    last = mutation;
  }
  if (last === undefined) return null;
  const { timestamp: ts, attributes } = args;
  const durability = durabilityOf(last);
  // The store checks the names of options for each row, so most puts should have none.
  if ((ts ?? attributes.ttl ?? durability) === undefined) return { put: toRow(key), values };
  const options = finished<PutOptions>({ ts, ttl: attributes.ttl, durability });
  return { put: toRow(key), values, options };
}

function deleteSpec(
  names: readonly ColumnName[],
  ts?: bigint,
  durability?: 'SKIP_WAL',
): DeleteSpec {
  const families: string[] = [];
  const columns: Column[] = [];
  for (const { family, qualifier } of withoutReplaced(names, (name) => name.qualifier === null)) {
    if (qualifier === null) families.push(family);
    else columns.push([family, qualifier]);
  }
  return finished<DeleteSpec>({ families, columns, ts, durability });
}

/** Returns the delete of the mutations that are deletes; null if there are none. */
function deleteOf(
  key: Buffer,
  mutations: readonly ColumnMutation[],
  args: WriteArguments,
): Delete | null {
  if (!mutations.some(({ isDelete }) => isDelete)) return null;
  const deletes = mutations.filter(({ isDelete }) => isDelete);
  const names = deletes.map(({ column }) => column);
  return {
    delete: toRow(key),
    spec: deleteSpec(names, args.timestamp, durabilityOf(deletes.at(-1)!)),
  };
}

/** As in HBase, the deletes of one row go before its puts, and not atomically with them. */
const mutateRow = variants(
  null,
  async (args: WriteArguments & { row: Buffer; mutations: ColumnMutation[] }, context) => {
    const target = context.connection.table(args.table);
    const put = putOf(args.row, args.mutations, args);
    const deletion = deleteOf(args.row, args.mutations, args);
    if (deletion !== null) await target.delete(args.row, deletion.spec);
    if (put !== null) await target.put(args.row, put.values, put.options);
  },
  ILLEGAL_ARGUMENT,
);

/** As in HBase, all puts of a batch go before its deletes. */
const mutateRows = variants(
  null,
  async (args: WriteArguments & { batches: Decoded<typeof BATCHES> }, context) => {
    const puts: Put[] = [];
    const deletes: Delete[] = [];
    // A bad mutation refuses the whole batch, before anything is written.
    await inParts(
      context,
      args.batches,
      (one) => one.mutations.length,
      (part) => {
        for (const { row: key, mutations: ofRow } of part) {
          const put = putOf(key, ofRow, args);
          const deletion = deleteOf(key, ofRow, args);
          if (put !== null) puts.push(put);
          if (deletion !== null) deletes.push(deletion);
        }
      },
    );
    // happybase sends every single put as a batch.
    const only = puts.length === 1 ? puts[0]! : null;
    if (only === null) await runBatch(context, args.table, puts);
    else await context.connection.table(args.table).put(only.put, only.values, only.options);
    if (deletes.length > 0) await runBatch(context, args.table, deletes);
  },
  ILLEGAL_ARGUMENT,
);

const deleteAll = variants(
  null,
  (args: WriteArguments & { row: Buffer; column?: ColumnName }, { connection }) => {
    const spec = deleteSpec(args.column === undefined ? [] : [args.column], args.timestamp);
    return connection.table(args.table).delete(args.row, spec);
  },
);

/** Returns the new value of the counter. */
async function increment(
  args: Decoded<typeof INCREMENT>,
  { connection }: CallContext,
  qualifier: Uint8Array = qualifierOf(args.column),
): Promise<bigint> {
  const { family } = args.column;
  const amounts = [{ family, qualifier, amount: args.amount }];
  const { result } = await connection.table(args.table).increment(args.row, amounts);
  return result!.int64([family, qualifier])!;
}

const column = field(3, COLUMN);
const mutations = field(3, MUTATIONS);
const batches = field(2, BATCHES);

// prettier-ignore
const VARIANTS: Methods = {
  mutateRow: mutateRow({ table, row, mutations, attributes: attributesAt(4) }),
  mutateRowTs: mutateRow({ table, row, mutations, timestamp: field(4, I64), attributes: attributesAt(5) }),
  mutateRows: mutateRows({ table, batches, attributes: attributesAt(3) }),
  mutateRowsTs: mutateRows({ table, batches, timestamp: field(3, I64), attributes: attributesAt(4) }),
  deleteAll: deleteAll({ table, row, column, attributes: attributesAt(4) }),
  deleteAllTs: deleteAll({ table, row, column, timestamp: field(4, I64), attributes: attributesAt(5) }),
  deleteAllRow: deleteAll({ table, row, attributes: attributesAt(3) }),
  deleteAllRowTs: deleteAll({ table, row, timestamp: field(3, I64), attributes: attributesAt(4) }),
};

export const V1_WRITES: Methods = {
  ...VARIANTS,
  atomicIncrement: query(
    { table, row, column, amount: field(4, I64, 0n) },
    I64,
    (args, context) => increment(args, context, args.column.qualifier ?? NO_BYTES),
    ILLEGAL_ARGUMENT,
  ),
  increment: command({ one: field(1, INCREMENT) }, ({ one }, context) => increment(one, context)),
  incrementRows: command({ all: field(1, list(INCREMENT)) }, async ({ all }, context) => {
    const pace = new Pace(context.env);
    for (const one of all) {
      await increment(one, context);
      await pace.pause();
    }
  }),
  append: query({ append: field(1, APPEND) }, CELL_LIST, async ({ append }, { connection }) => {
    const { columns, values } = append;
    if (columns.length !== values.length) {
      throw new IllegalArgumentException(
        `append has ${columns.length} columns and ${values.length} values; give one value for each`,
      );
    }
    const cells = columns.map((name, index) => cellOf(name, values[index]));
    return (await connection.table(append.table).append(append.row, cells)).result;
  }),
  checkAndPut: query(
    {
      table,
      row,
      column,
      value: optional(5, BINARY),
      put: field(6, MUTATION),
      attributes: attributesAt(7),
    },
    BOOL,
    async (args, { connection }) => {
      const name = [args.column.family, qualifierOf(args.column)] as const;
      const condition = { column: name, value: args.value ?? null };
      const put = putOf(args.row, [{ ...args.put, isDelete: false }], args)!;
      const target = connection.table(args.table);
      return (await target.checkAndMutate(args.row, condition, put)).processed;
    },
    ILLEGAL_ARGUMENT,
  ),
};
