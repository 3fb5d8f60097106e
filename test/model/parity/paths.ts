/**
 * The write paths. A path is `{ name, supports(step), run(context, call) }`; `run` resolves to
 * `{ processed, cells }`. To add anything that offers a `Table`, such as a remote connection or a
 * gateway client, spread `tablePaths(name, open)` into `PATHS`.
 */
import { BackendTable } from '../../../src/base/calls/index.ts';
import { Mistakes, splitColumn, toValueBytes } from '../../../src/base/model/index.ts';
import { needsNewest } from '../../../src/base/mutation/index.ts';
import { AHEAD, cellText, cellsOf, destroy, isDelta, kindOf } from './harness.ts';
import { REST_PATH } from './rest_paths.ts';
import { RPC_PATHS } from './rpc_paths.ts';
import { THRIFT_PATHS } from './thrift_paths.ts';

const isSingle = ({ mutations, condition }) => mutations.length === 1 && !condition;
const readsVersions = (mutation) => 'delete' in mutation && needsNewest(mutation.spec);
const isBlind = (mutation) => !isDelta(mutation) && !readsVersions(mutation);
const arePuts = (mutations) => mutations.every((mutation) => 'put' in mutation);

/**
 * Returns the paths through the methods of a `Table`. `open(context, tableName)` returns the table;
 * `supports(step)` leaves out what it cannot do.
 */
export function tablePaths(prefix, open, supports = () => true) {
  const path = (name, own, call) => ({
    name: `${prefix} ${name}`,
    supports: (step) => own(step) && supports(step),
    run: async (context, args) => {
      // Every path must give HBase's results, also where a program's call is refused.
      const table = BackendTable.own(await open(context, args.tableName), Mistakes.IGNORED);
      const answer = call(table, args);
      destroy(args);
      const { processed, result } = await answer;
      return { processed, cells: cellsOf(result) };
    },
  });
  const batch = async (table, operations) => {
    const outcomes = table.batch(operations, { throwOnError: false });
    destroy(operations);
    const outcome = (await outcomes).at(-1);
    if (!outcome.ok) throw outcome.error;
    return outcome;
  };
  return [
    path('method', () => true, callMethod),
    path(
      'mutateRow',
      (step) => !step.condition,
      (t, call) => t.mutateRow(call.row, call.mutations),
    ),
    path(
      'mutateRows',
      ({ mutations, condition }) => !condition && mutations.every(isBlind),
      (table, { mutations }) => table.mutateRows(mutations),
    ),
    path(
      'batch',
      () => true,
      (table, call) => batch(table, [operationOf(call)]),
    ),
    path(
      'batch after gets',
      () => true,
      (table, call) => batch(table, [{ get: 'x' }, { get: 'x' }, operationOf(call)]),
    ),
  ];
}

function callMethod(table, { row, mutations, condition }) {
  if (condition) return table.checkAndMutate(row, condition, mutations);
  if (mutations.length > 1) return table.mutateRow(row, mutations);
  return callWith(table, mutations[0]);
}

/** Calls the method of a table or transaction that corresponds to the mutation. */
function callWith(target, mutation) {
  const { values, amounts, spec, options } = mutation;
  const kind = kindOf(mutation);
  return target[kind](mutation[kind], values ?? amounts ?? spec, options);
}

function operationOf({ row, mutations, condition }) {
  if (condition) return { checkAndMutate: row, condition, action: mutations };
  return mutations.length > 1 ? { mutateRow: row, mutations } : mutations[0];
}

/** Returns the path with its row locked at first, which forces it through `lockedCommit`. */
function contended(path) {
  const run = (context, call) => {
    const row = Buffer.from(call.row);
    const { locks } = context.store.engine.catalog.get(call.tableName).regionOf(row);
    locks.tryAcquire(row);
    setImmediate(() => locks.release(row));
    return path.run(context, call);
  };
  return { ...path, name: `${path.name}, row locked`, run };
}

const isUndatedDelete = (mutation) => 'delete' in mutation && mutation.spec?.ts === undefined;

/** Returns the path through an interactive transaction. `transact` calls `work` with its table. */
export function transactPath(name, transact) {
  return {
    name,
    // Unlike in mutateRow, a write sees and outlives those before it, a delete covers what was
    // read, and a cell that was read ahead of the clock raises only its own column.
    supports: ({ mutations, condition, before }) =>
      !mutations
        .slice(
          0,
          Math.max(
            0,
            mutations.findLastIndex((one) => 'put' in one),
          ),
        )
        .some(isUndatedDelete) &&
      !before.some(
        ({ values, options }) => options?.ts >= AHEAD && values?.[condition?.column] !== undefined,
      ) &&
      !mutations.some(readsVersions) &&
      (mutations.length === 1 || !mutations.some(isDelta)) &&
      (!condition || !mutations.some((mutation) => 'delete' in mutation)),
    run: async (context, call) => {
      const { value } = await transact(context, call, async (tx) => {
        const holds = call.condition ? tx.check(call.row, call.condition) : true;
        destroy(call.condition);
        if (!(await holds)) return { processed: false };
        const cells = [];
        for (const mutation of call.mutations)
          cells.push(...(await runInTransaction(tx, mutation)));
        return { cells };
      });
      return value;
    },
  };
}

async function runInTransaction(tx, mutation) {
  const given = mutation.values ?? mutation.amounts ?? {};
  const columns = Array.isArray(given)
    ? given.map(({ family, qualifier }) => ({ family, qualifier: Buffer.from(qualifier) }))
    : Object.keys(given).map(splitColumn);
  const isQuiet = mutation.options?.returnResults === false;
  const answer = callWith(tx, mutation);
  destroy(mutation);
  const values = Object.values((await answer) ?? {});
  const texts = values.map((value, i) =>
    cellText(columns[i].family, columns[i].qualifier, toValueBytes(value)),
  );
  return isQuiet ? [] : texts;
}

const TWO_PHASE_LOAD = {
  name: 'two-phase load',
  choosesDurability: false,
  // In a load, a put survives a delete before it.
  supports: (step) =>
    isSingle(step) ? isBlind(step.mutations[0]) : !step.condition && arePuts(step.mutations),
  run: async ({ store }, { tableName, row, mutations }) => {
    const transaction = store.transaction({ label: `load-${row}` });
    await transaction.begin();
    const loaded = transaction.load(mutations, { table: tableName, abortOnError: true });
    destroy(mutations);
    await loaded;
    await transaction.prepare();
    await transaction.commit();
    return {};
  },
};

const EMBEDDED = tablePaths('embedded', ({ store }, name) => store.table(name));

/** The first supports every step and is the reference of the random cases. */
export const PATHS = [
  ...EMBEDDED,
  ...EMBEDDED.map(contended),
  transactPath('table.transact', ({ store }, { tableName, row }, work) =>
    store.table(tableName).transact(row, work),
  ),
  transactPath('connection.transact', ({ store }, { tableName }, work) =>
    store.transact((tx) => work(tx.table(tableName))),
  ),
  TWO_PHASE_LOAD,
  ...RPC_PATHS,
  REST_PATH,
  ...THRIFT_PATHS,
];
