/** The batch of a typed table, whose operations are encoded and decoded one by one. */
import { failed, sendBatch } from '../model/conveniences.ts';
import { IllegalArgumentException, checkOptionNames, requireObject } from '../model/index.ts';
import type { Bytes, ColumnCodecs, Mutation, Operation, OperationOutcome } from '../model/index.ts';
import type { Result, TypedOperation, TypedOutcome } from '../model/index.ts';
import { notFound } from './record_writes.ts';
import type { Records } from './records.ts';

const UPDATE_MEMBERS: ReadonlySet<string> = new Set(['update', 'values', 'options']);

/** Returns an outcome for each operation. Throws what `send` throws. */
export function runBatch(
  records: Records,
  operations: readonly TypedOperation<ColumnCodecs, unknown>[],
  send: (operations: Operation[]) => Promise<OperationOutcome[]>,
): Promise<TypedOutcome<ColumnCodecs>[]> {
  return sendBatch(
    operations,
    (one) => toStep(one, records),
    async (steps) => {
      const outcomes = await send(steps.map(({ operation }) => operation));
      return outcomes.map((outcome, i) => decodeOutcome(outcome, steps[i]!));
    },
  );
}

/** One operation of a batch for the table beneath. */
interface Step {
  readonly operation: Operation;
  readonly toValues: (result: Result | null) => object | null;
  /** Returns the error of an operation that needs its record. */
  readonly refusal?: () => Error;
}

/** Unknown members are passed on, for the table to refuse. */
function toStep(one: TypedOperation<ColumnCodecs, unknown>, records: Records): Step {
  const { schema, reads, writes } = records;
  const step = (operation: object): Step => ({
    operation: { ...one, ...operation } as Operation,
    toValues: reads.toStored,
  });
  const change = (row: Bytes, action: readonly Mutation[]): Step => ({
    operation: { checkAndMutate: row, condition: schema.presence.condition, action },
    toValues: reads.toStored,
    refusal: notFound(row),
  });
  requireObject(one, 'An operation');
  if ('put' in one) {
    const values = writes.putting(one.values);
    return step({ put: schema.row(one.put), values, options: one.options });
  }
  if ('update' in one) {
    checkOptionNames(one, UPDATE_MEMBERS, 'an update');
    const row = schema.row(one.update);
    return change(row, writes.updating(row, one.values, one.options));
  }
  if ('replace' in one) {
    const [values, options] = [writes.replacing(one.values), writes.replaceOptions(one.options)];
    return step({ replace: schema.row(one.replace), values, options });
  }
  if ('delete' in one)
    return step({ delete: schema.row(one.delete), spec: writes.deleteSpec(one.spec) });
  if ('increment' in one) {
    const { options } = one;
    const [row, amounts] = [schema.row(one.increment), writes.amounts(one.amounts, options)];
    const plain = step({ increment: row, amounts, options });
    return schema.required.length === 0 ? plain : change(row, [plain.operation as Mutation]);
  }
  if ('get' in one) {
    const { options, decoder } = reads.plan(one.options);
    return { ...step({ get: schema.row(one.get), options }), toValues: decoder.toValues };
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
