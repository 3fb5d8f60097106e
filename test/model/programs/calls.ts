/** Makes the calls of a table. Each function applies its call to the model before it first waits. */
import { Arguments } from './arguments.ts';
import type { Context } from './context.ts';
import { Draft, REFUSED, apply, losesWrite, show } from './model.ts';
import { expectList, expectOneOf, failure, latin1, outcomeOf, showResult } from './outcomes.ts';
import { bulkRows } from './program.ts';
import type { CallStep, RowOperation } from './program.ts';

type Of<Kind> = Extract<CallStep, { kind: Kind }>;

/** Rejects with Mismatch if the result is not the model's. */
export function makeCall(context: Context, step: CallStep): Promise<void> {
  const args = new Arguments(step);
  if (step.kind === 'batch') return batch(context, args, step);
  if (step.kind === 'mutateRow') return mutateRow(context, args, step);
  if (step.kind === 'widened') return widened(context, step);
  if (step.kind === 'getMany') return getMany(context, args, step);
  if (step.kind === 'get' && !step.flaw) return get(context, args, step, step.only);
  return write(context, args, step);
}

/** Returns an operation's result in the model's form. */
export function convertReturned({ kind }: RowOperation, returned) {
  if (kind === 'increment' || kind === 'append') return latin1(returned.result.cells[0].value);
  if (kind === 'get') return showResult(returned?.result);
  return kind === 'putIfAbsent' ? returned.processed : null;
}

function predict({ model }: Context, operation: RowOperation) {
  const [expected, cells] = apply(model.cellsOf(operation.row), operation);
  const writes = 'value' in expected && expected.value !== false && operation.kind !== 'get';
  return { expected, acknowledge: writes ? model.write(operation.row, cells) : () => undefined };
}

/** The refusal of a repeated write says nothing about its first attempt, and is only the cause. */
const unwrapRefusal = <T>(call: Promise<T>, wasInterrupted: () => boolean) =>
  call.catch((error) => {
    throw wasInterrupted() && error.code === 'OutcomeUnknownException' ? error.cause : error;
  });

async function write(context: Context, args: Arguments, operation: RowOperation) {
  const { expected, acknowledge } = predict(context, operation);
  const wasInterrupted = context.watchConnection();
  const call = unwrapRefusal(args.call(context.table, operation), wasInterrupted);
  expectOneOf(operation.kind, await outcomeOf(call, (one) => convertReturned(operation, one)), [
    expected,
  ]);
  acknowledge();
  if (operation.kind === 'hiddenPut' && !wasInterrupted()) {
    expectOneOf('calls of onHidden', args.hiddenCount, [1]);
  }
}

async function get(context: Context, args: Arguments, operation: RowOperation, only?: string) {
  const states = context.model.read(operation.row);
  const wasInterrupted = context.watchConnection();
  const found = showResult(await args.call(context.table, operation));
  expectOneOf(
    'get',
    found,
    states(wasInterrupted()).map((cells) => show(cells, only)),
  );
}

async function getMany(context: Context, args: Arguments, step: Of<'getMany'>) {
  const rows = [...bulkRows(step.bulk), ...step.rows];
  const reads = rows.map((row) => context.model.read(row));
  const wasInterrupted = context.watchConnection();
  const results = await args.pass(() => context.table.getMany(args.lend(rows.map(args.bytes))));
  expectOneOf('length of getMany', results.length, [rows.length]);
  for (const [i, states] of reads.entries()) {
    expectOneOf(
      'getMany',
      showResult(results[i]!),
      states(wasInterrupted()).map((cells) => show(cells)),
    );
  }
}

async function batch(context: Context, args: Arguments, step: Of<'batch'>) {
  const put = (row: string): RowOperation => ({
    kind: 'put',
    row,
    column: 'f:a',
    value: step.value,
  });
  const operations = [...bulkRows(step.bulk).map(put), ...step.operations];
  const predictions = operations.map((operation) => predict(context, operation));
  const elements = args.lend(operations.map((operation) => args.element(operation)));
  const call = args.pass(() =>
    context.table.batch(elements, ...(step.resolves ? [{ throwOnError: false }] : [])),
  );
  const [outcomes, thrown] = await call.then(
    (all) => [all, null],
    (error) => {
      if (error.outcomes === undefined) throw error;
      return [error.outcomes, failure(error)];
    },
  );
  const first = predictions.find(({ expected }) => 'error' in expected)?.expected ?? null;
  expectOneOf('error of batch', thrown, [step.resolves ? null : first]);
  expectList(
    'batch',
    outcomes.map((one, i) =>
      one.ok ? { value: convertReturned(operations[i]!, one) } : failure(one.error),
    ),
    predictions.map(({ expected }) => expected),
  );
  for (const { acknowledge } of predictions) acknowledge();
}

async function mutateRow(context: Context, args: Arguments, { row, operations }: Of<'mutateRow'>) {
  if (operations.length === 0) return;
  const draft = new Draft(context.model);
  const errors = operations.map((one) => draft.apply(one)).filter((one) => 'error' in one);
  if (losesWrite(operations)) errors.push(REFUSED);
  const acknowledge = errors.length === 0 ? draft.commit() : null;
  const mutations = args.lend(operations.map((operation) => args.element(operation)));
  const wasInterrupted = context.watchConnection();
  const call = args.pass(() => context.table.mutateRow(args.bytes(row), mutations));
  expectOneOf(
    'mutateRow',
    await outcomeOf(unwrapRefusal(call, wasInterrupted), () => null),
    acknowledge ? [{ value: null }] : errors,
  );
  acknowledge?.();
}

/** An unset selector or an empty list never widens a call, so the model stays as it is. */
async function widened({ table }: Context, { row, by }: Of<'widened'>) {
  const calls = {
    read: () => table.get(row, { columns: [] }),
    prefix: () => table.count({ prefix: undefined }),
    columns: () => table.delete(row, { columns: [] }),
    ts: () => table.delete(row, { ts: undefined }),
    conditions: () => table.mutateRows([{ delete: row }], { conditions: undefined }),
  };
  expectOneOf(`unset ${by}`, await outcomeOf<unknown>(calls[by](), () => null), [REFUSED]);
}
