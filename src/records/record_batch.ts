/** The calls of a typed table that take a list of operations: `batch` and `mutateRows`. */
import { besideOf } from './own_table.ts';
import { equalBytes, mapKeyOf } from '../base/cell/index.ts';
import { BackendTable, type OwnTable } from '../base/calls/index.ts';
import { failed, sendBatch } from '../base/model/conveniences.ts';
import { groupLengthOf, type SplitGroups } from '../base/model/descriptors/split_policy.ts';
import {
  IllegalArgumentException,
  RecordNotFoundException,
  checkOptionNames,
  requireArray,
  requireObject,
  toRow,
} from '../base/model/index.ts';
import type {
  Bytes,
  CheckedCall,
  MutateRowsResult,
  Mutation,
  Operation,
  OperationOutcome,
  Result,
  RowCondition,
} from '../base/model/index.ts';
import type { ColumnCodecs, TypedOperation, TypedOutcome } from './types/index.ts';
import { shownKey } from '../base/model/shown_keys.ts';
import { namingTable } from '../base/model/table_errors.ts';
import { exactly, rowOf } from '../base/mutation/index.ts';
import { needsTransact, parseConditions } from './record_conditions.ts';
import { remedyFor, type Records } from './records.ts';
import { checkTypedTs } from './typed_times.ts';

const UPDATE_MEMBERS: ReadonlySet<string> = new Set(['update', 'values', 'options']);
/** The kinds of mutation into which a typed `mutateRows` turns its operations. */
const MUTATION_KINDS = ['put', 'delete', 'increment'];
const LISTED_MAX = 5;

/** Returns an outcome for each operation. Throws what `send` throws. */
export async function runBatch(
  table: OwnTable,
  records: Records,
  operations: Iterable<TypedOperation<ColumnCodecs, unknown>>,
  send: (operations: Operation[]) => Promise<OperationOutcome[]>,
): Promise<TypedOutcome<ColumnCodecs>[]> {
  const all = await sendBatch(
    operations,
    (one) => toStep(one, table, records),
    async (steps) => {
      const outcomes = await send(steps.map(({ operation }) => operation));
      return outcomes.map((outcome, i) => decodeOutcome(outcome, steps[i]!));
    },
  );
  for (const outcome of all) if (!outcome.ok) namingTable(records.schema.table, outcome.error);
  return all;
}

/** One operation of a batch for the table beneath. */
interface Step {
  readonly operation: Operation;
  readonly toValues: (result: Result | null) => object | null;
  /** Returns the error of an operation that needs its record. */
  readonly refusal?: () => Error;
}

/** Unknown members are passed on, for the table to refuse. */
function toStep(
  one: TypedOperation<ColumnCodecs, unknown>,
  table: OwnTable,
  records: Records,
): Step {
  const { schema, reads, writes } = records;
  const step = (operation: object): Step => ({
    operation: { ...one, ...operation } as Operation,
    toValues: reads.toStored,
  });
  const change = (row: Bytes, action: readonly Mutation[]): Step => ({
    operation: { checkAndMutate: row, condition: records.presence.condition, action },
    toValues: reads.toStored,
    refusal: records.notFound(row),
  });
  requireObject(one, 'An operation');
  if ('put' in one) {
    checkTypedTs(table, one.options, records.lifeMs);
    const values = writes.putting(one.values);
    return step({ put: schema.ownRow(one.put), values, options: writes.putOptions(one.options) });
  }
  if ('update' in one) {
    checkOptionNames(one, UPDATE_MEMBERS, 'an update');
    const row = schema.ownRow(one.update);
    return change(row, writes.updating(row, one.values, one.options));
  }
  if ('replace' in one) {
    const [values, options] = [writes.replacing(one.values), writes.replaceOptions(one.options)];
    return step({ replace: schema.ownRow(one.replace), values, options });
  }
  if ('delete' in one) {
    checkTypedTs(table, one.spec);
    return step({ delete: schema.ownRow(one.delete), spec: writes.deleteSpec(one.spec) });
  }
  if ('increment' in one) {
    checkTypedTs(table, one.options, records.lifeMs);
    const options = writes.options(exactly(one.options));
    const [row, amounts] = [schema.ownRow(one.increment), writes.amounts(one.amounts, options)];
    const plain = step({ increment: row, amounts, options });
    return records.guardsIncrement ? change(row, [plain.operation as Mutation]) : plain;
  }
  if ('get' in one) {
    const { options, decoder } = reads.plan(one.options);
    return { ...step({ get: schema.ownRow(one.get), options }), toValues: decoder.toValues };
  }
  throw new IllegalArgumentException(
    'An operation of a typed table needs one of put, update, replace, delete, increment, get',
  );
}

function decodeOutcome(outcome: OperationOutcome, step: Step): TypedOutcome<ColumnCodecs> {
  if (!outcome.ok) return outcome;
  try {
    if (outcome.processed === false && step.refusal) throw step.refusal();
    return { ok: true, tso: outcome.tso, values: step.toValues(outcome.result) as never };
  } catch (error) {
    return failed(error);
  }
}

/**
 * Runs `TypedTable#mutateRows` as one `mutateRows` of `table`, and returns and throws as documented
 * there. A write that needs its record adds that to the conditions.
 */
export async function mutateRecords(
  table: OwnTable,
  records: Records,
  operations: readonly TypedOperation<ColumnCodecs, unknown>[],
  options: { readonly conditions?: unknown } = {},
): Promise<MutateRowsResult | bigint | null> {
  const { schema, expiry, indexes } = records;
  const call = { mistakes: table.mistakes, operation: 'mutateRows', table: table.name };
  if (expiry !== null) throw needsTransact(call, "write records with expiry: 'record'");
  if (indexes?.maintained.length) throw needsTransact(call, 'maintain indexes on Apache HBase');
  const tested = parseConditions(call, schema, options);
  const { mutations, rows, changed } = toRowsWrite(call, table, records, operations);
  for (const row of rows) besideOf(table)?.write('mutateRows', row);
  const checking = checkOneGroup(table, records, [...rows, ...tested.map(({ row }) => row)]);
  // A later write would overtake a call that waits here. Only HBase's client promises no order.
  const held = checking && table.backend.sendingAfter?.(checking);
  if (held === undefined) await checking;
  const target = held ? BackendTable.over(held, table.mistakes) : table;
  const present = new Map(
    [...changed, ...tested.flatMap(({ row, needsRecord }) => (needsRecord ? [row] : []))].map(
      (row) => [mapKeyOf(row), row],
    ),
  );
  const conditions: RowCondition[] = [
    ...tested.flatMap(({ row, condition }) => (condition === null ? [] : [{ row, ...condition }])),
    ...Array.from(present.values(), (row) => ({ row, ...records.presence.condition })),
  ];
  const returnsOutcome = options.conditions !== undefined;
  const outcome =
    conditions.length === 0
      ? { processed: true, tso: await target.mutateRows(mutations) }
      : await target.mutateRows(mutations, { conditions });
  if (returnsOutcome) return outcome;
  // A caller without conditions does not expect that nothing is written.
  if (!outcome.processed) throw someNotFound(records, changed);
  return outcome.tso;
}

/**
 * Reports rows that a split may separate, after which the call would always fail. If the policy must
 * be fetched, only a strict call waits for it, on the returned promise.
 */
function checkOneGroup(
  table: OwnTable,
  { schema, indexes, policies }: Records,
  [first, ...others]: readonly Uint8Array[],
): Promise<void> | null {
  if (policies === null || first === undefined) return null;
  const { name, mistakes } = table;
  let other: Uint8Array | undefined;
  const separates = (groups: SplitGroups): boolean => {
    const length = groupLengthOf(groups, first) ?? Infinity;
    other = others.find((row) => !equalBytes(row.subarray(0, length), first.subarray(0, length)));
    return other !== undefined;
  };
  const report = (isMistake: boolean): null => {
    if (!isMistake) return null;
    const rows = [first, other!].map((row) => shownKey(schema.table, row)).join(' and ');
    const text = `mutateRows on table ${name} uses the rows ${rows}, and will fail once a split has separated them`;
    mistakes.report('CELLAR_OUTSIDE_PREFIX', text, { table: name, option: 'mutateRows' });
    return null;
  };
  const present = table.backend.splitGroups?.();
  const holds = present
    ? separates(present)
    : policies.test(schema.table.name, separates, () => indexes!.db.admin.describeTable(name));
  if (typeof holds === 'boolean') return report(holds);
  const reported = holds.then((isMistake) => void report(isMistake));
  // The call may have ended by then.
  reported.catch(() => undefined);
  return mistakes.isStrict ? reported : null;
}

/** Returns the mutations of the operations, their rows, and those that must be records already. */
function toRowsWrite(
  call: CheckedCall,
  table: OwnTable,
  records: Records,
  operations: readonly TypedOperation<ColumnCodecs, unknown>[],
): { mutations: Mutation[]; rows: Uint8Array[]; changed: Uint8Array[] } {
  requireArray(operations, 'operations');
  const written = new Map<string, Uint8Array>();
  const changed: Uint8Array[] = [];
  const mutations = Array.from(operations).flatMap((one) => {
    const { operation } = toStep(one, table, records);
    if ('get' in operation) throw needsTransact(call, 'get a record');
    if ('replace' in operation) throw needsTransact(call, 'replace a record');
    const isChange = 'checkAndMutate' in operation;
    const own = [isChange ? operation.action : (operation as Mutation)].flat();
    const row = Buffer.from(toRow(rowOf(own[0]!)));
    // Each write starts from the stored record, so the second would not see the first.
    if (written.has(mapKeyOf(row)))
      throw needsTransact(call, `write record ${shownKey(records.schema.table, row)} twice`);
    written.set(mapKeyOf(row), row);
    if (isChange || (records.omitted !== null && 'put' in operation)) changed.push(row);
    // A call to Apache HBase may wait for the split policy, and the caller may reuse its key meanwhile.
    return own.map((write) => ({ ...write, [MUTATION_KINDS.find((name) => name in write)!]: row }));
  });
  return { mutations, rows: [...written.values()], changed };
}

/** The store does not say which condition has failed. */
function someNotFound(records: Records, rows: readonly Uint8Array[]): Error {
  if (rows.length === 1) return records.notFound(rows[0]!)();
  const { table } = records.schema;
  const listed = rows
    .slice(0, LISTED_MAX)
    .map((row) => shownKey(table, row))
    .join(', ');
  return new RecordNotFoundException(
    `At least one of the records ${listed}${rows.length > LISTED_MAX ? ', …' : ''} of table ${table.name} does not exist. ${remedyFor(records.omitted)}`,
  );
}
