/** Makes calls and transactions, and compares what they return with the sorted map. */
import { randomUUID } from 'node:crypto';
import type { GroupTransaction } from '../../../../src/index.ts';
import { Arguments } from '../arguments.ts';
import { convertReturned } from '../calls.ts';
import type { Context } from '../context.ts';
import { scan } from '../model.ts';
import { expectList, expectOneOf, failure, outcomeOf, showResult, showRow } from '../outcomes.ts';
import { convertInTransaction } from '../transactions.ts';
import type { Call, LoadStep, Step } from './program.ts';
import type { SortedMap } from './sorted_map.ts';

/** Applies the call to the map before it first waits. */
export async function makeCall({ table }: Context, map: SortedMap, step: Call) {
  const args = new Arguments(step);
  if (step.kind === 'checkAndMutate') {
    const { column, action } = step;
    const old = map.cellsOf(action.row)[column];
    const condition = { column, value: old === undefined ? null : Buffer.from(old, 'latin1') };
    map.apply(action);
    const call = args.pass(() => table.checkAndMutate(action.row, condition, args.element(action)));
    return expectOneOf('map: checkAndMutate', (await call).processed, [true]);
  }
  if (!('operations' in step)) {
    const expected = map.apply(step);
    const convert = (result) =>
      step.kind === 'get' ? showResult(result) : convertReturned(step, result);
    return expectOneOf(`map: ${step.kind}`, await outcomeOf(args.call(table, step), convert), [
      expected,
    ]);
  }
  const { kind, operations } = step;
  if (operations.length === 0) return;
  const expected = operations.map((one) => map.apply(one));
  const elements = args.lend(operations.map((one) => args.element(one)));
  if (kind === 'mutateRows') return args.pass(() => table.mutateRows(elements));
  if (kind === 'mutateRow') return args.pass(() => table.mutateRow(operations[0]!.row, elements));
  const found = (await args.pass(() => table.batch(elements, { throwOnError: false }))).map(
    (one, i) => (one.ok ? { value: convertReturned(operations[i]!, one) } : failure(one.error)),
  );
  expectList('map: batch', found, expected);
}

export async function runTransaction(
  { db, table, name }: Context,
  map: SortedMap,
  step: Extract<Step, { kind: 'transact' }>,
) {
  const { operations, prefix = '' } = step;
  const expected = operations.map((one) => map.apply(one));
  const isExact = step.exact === true && prefix !== '';
  const work = async (tx: GroupTransaction) => {
    for (const [i, operation] of operations.entries()) {
      const call = new Arguments(step).call(tx, operation);
      if (call === undefined) continue;
      const value = convertInTransaction(operation, await call);
      expectOneOf(`map: tx.${operation.kind}`, { value }, [expected[i]]);
    }
    if (isExact) return checkReach(tx, map, prefix);
    if (!step.scans) return;
    const rows = scan(map, {}).filter((row) => row.startsWith(prefix));
    expectList('map: tx.scan', (await tx.scan({ prefix })).map(showRow), rows);
  };
  const target = isExact ? { prefix } : prefix;
  await (prefix ? table.transact(target, work) : db.transact((tx) => work(tx.table(name))));
}

/** With `{ prefix }`, the table seems to have only the rows of the prefix, wherever its regions end. */
async function checkReach(tx: GroupTransaction, map: SortedMap, prefix: string) {
  for (const reversed of [false, true]) {
    const rows = scan(map, reversed ? { reversed } : {}).filter((row) => row.startsWith(prefix));
    expectList('map: open tx.scan', (await tx.scan({ reversed })).map(showRow), rows);
  }
  const other = prefix === 'a' ? 'b1' : 'a1';
  const calls = [() => tx.get(other), () => tx.delete(other), () => tx.scan({ start: other })];
  for (const call of calls) {
    const code = await Promise.resolve()
      .then<unknown>(call)
      .catch((error) => error.code);
    expectOneOf('map: a row of another prefix', code, ['WrongRegionException']);
  }
}

/** The loads take effect at the commit, after the steps that `run` has made meanwhile. */
export async function runLoad(
  context: Context,
  map: SortedMap,
  step: LoadStep,
  run: (steps: Step[]) => Promise<void>,
) {
  const { loads, isolation, onePhase = false } = step;
  const label = randomUUID();
  const txn = context.db.transaction({ label, isolation });
  await txn.begin();
  for (const operations of loads) {
    const args = new Arguments(step);
    const elements = args.lend(operations.map((one) => args.element(one)));
    await args.pass(() => txn.load(elements, args.lend({ table: context.name })));
  }
  if (isolation === 'snapshot') {
    const undo = map.save();
    for (const operation of loads.flat()) map.apply(operation);
    expectList('map: txn.scan', (await txn.scan(context.name)).map(showRow), scan(map, {}));
    undo();
  }
  if (!onePhase) await txn.prepare();
  await run(step.meanwhile);
  await context.settle();
  // A restart may have replaced the connection.
  const { transactions } = context.db;
  if (step.rollsBack) return void (await transactions.rollback({ label }));
  await transactions.commit({ label }, { onePhase });
  for (const operation of loads.flat()) map.apply(operation);
}
