/** The paths through Thrift 1 and Thrift 2. Each supports the steps that its structs can express. */
import { splitColumn, toValueBytes } from '../../../src/base/model/index.ts';
import { toByteCondition, toByteMutation } from '../../../src/base/mutation/index.ts';
import { cellText, isDelta, kindOf, optionsOf } from './harness.ts';

const OPERATORS = 'LESS LESS_OR_EQUAL EQUAL NOT_EQUAL GREATER_OR_EQUAL GREATER NO_OP'.split(' ');
const DURABILITIES = ['USE_DEFAULT', 'SKIP_WAL', 'ASYNC_WAL', 'SYNC_WAL', 'FSYNC_WAL'];
/** By their TDeleteType. */
const DELETE_LISTS = ['versions', 'columns', 'families', 'familyVersions'];

const bigintOf = (value) => (value === undefined ? undefined : BigInt(value));
const listsOf = (spec = {}) => DELETE_LISTS.filter((list) => spec[list]?.length > 0);

/** Returns the cells of a put, increment or append as a list. */
function cellsOf({ values, amounts }) {
  const given = values ?? amounts;
  if (Array.isArray(given)) return given;
  const key = values === undefined ? 'amount' : 'value';
  return Object.entries(given).map(([column, value]) => ({ ...splitColumn(column), [key]: value }));
}

/** Thrift is typed, so a malformed argument of the JavaScript API has no counterpart. */
function isWellFormed({ mutations, condition }) {
  try {
    for (const one of mutations) toByteMutation({ ...one, [kindOf(one)]: 'r' });
    if (condition) toByteCondition(Buffer.from('r'), condition);
    return true;
  } catch {
    return false;
  }
}

function fitsThrift2(mutation) {
  const { ts, timeRange, nonce } = optionsOf(mutation) ?? {};
  if ('delete' in mutation) return listsOf(mutation.spec).length <= 1;
  const cells = cellsOf(mutation);
  if (nonce !== undefined || cells.some((cell) => cell.ttl !== undefined)) return false;
  return (
    !isDelta(mutation) ||
    [ts, timeRange, ...cells.map((cell) => cell.ts)].every((one) => one === undefined)
  );
}

function supportsThrift2(step) {
  const { mutations, condition } = step;
  const isPlain = !condition || (condition.filter ?? condition.timeRange) === undefined;
  const isSingle = mutations.length === 1 && !condition;
  return (
    isWellFormed(step) &&
    isPlain &&
    mutations.every(fitsThrift2) &&
    (isSingle || !mutations.some(isDelta))
  );
}

const attributesOf = ({ ttl }) =>
  ttl === undefined ? undefined : new Map([['_ttl', toValueBytes(BigInt(ttl))]]);

/** Returns the TPut, TDelete, TIncrement or TAppend. */
function structOf(mutation) {
  const kind = kindOf(mutation);
  const options = optionsOf(mutation) ?? {};
  const [row, ts, attributes] = [mutation[kind], bigintOf(options.ts), attributesOf(options)];
  const durability = DURABILITIES.indexOf(options.durability ?? 'USE_DEFAULT');
  if (kind === 'delete') {
    const [list] = listsOf(options);
    const columns = options[list]
      ?.map(splitColumn)
      .map((c) => ({ 1: c.family, 2: c.qualifier, 3: ts }));
    return { 1: row, 2: columns, 3: ts, 4: list && DELETE_LISTS.indexOf(list), 7: durability };
  }
  const cells = cellsOf(mutation).map((cell) => ({
    1: cell.family,
    2: cell.qualifier,
    3: kind === 'increment' ? BigInt(cell.amount) : toValueBytes(cell.value),
    4: bigintOf(cell.ts),
  }));
  if (kind === 'put') return { 1: row, 2: cells, 3: ts, 5: attributes, 6: durability };
  const [first, last] = kind === 'append' ? [3, 6] : [4, 7];
  return {
    1: row,
    2: cells,
    [first]: attributes,
    [first + 1]: durability,
    [last]: options.returnResults,
  };
}

const latin1 = (text) => Buffer.from(text, 'latin1');

async function runThrift2({ thrift2 }, { tableName, row, mutations, condition }) {
  if (mutations.length === 1 && !condition) {
    const method = kindOf(mutations[0]).replace('delete', 'deleteSingle');
    const result = await thrift2.call(method, tableName, structOf(mutations[0]));
    return {
      cells: result?.[2].map((cell) => cellText(cell[1], latin1(cell[2]), latin1(cell[3]))),
    };
  }
  const all = { 1: row, 2: mutations.map((one) => ({ ['put' in one ? 1 : 2]: structOf(one) })) };
  if (!condition) return (await thrift2.call('mutateRow', tableName, all)) ?? {};
  const { family, qualifier } = splitColumn(condition.column);
  const operator = OPERATORS.indexOf(condition.operator ?? 'EQUAL');
  const value = condition.value === null ? undefined : toValueBytes(condition.value);
  const check = [tableName, row, family, qualifier, operator, value];
  return { processed: await thrift2.call('checkAndMutate', ...check, all) };
}

function supportsThrift1(step) {
  const [mutation, ...others] = step.mutations;
  if (!supportsThrift2(step) || step.condition || others.length > 0 || isDelta(mutation))
    return false;
  if (![undefined, 'SKIP_WAL'].includes(optionsOf(mutation)?.durability)) return false;
  if ('put' in mutation) return cellsOf(mutation).every((cell) => cell.ts === undefined);
  return ['columns', 'families'].includes(listsOf(mutation.spec)[0]);
}

async function runThrift1({ thrift }, { tableName, row, mutations: [mutation] }) {
  const options = optionsOf(mutation) ?? {};
  const writeToWal = options.durability === undefined;
  const columnOf = ({ family, qualifier }) => Buffer.concat([latin1(`${family}:`), qualifier]);
  const list =
    'put' in mutation
      ? cellsOf(mutation).map((cell) => ({
          2: columnOf(cell),
          3: toValueBytes(cell.value),
          4: writeToWal,
        }))
      : options[listsOf(options)[0]].map((column) => ({ 1: true, 2: column, 4: writeToWal }));
  const ts = bigintOf(options.ts) ?? 2n ** 63n - 1n;
  await thrift.call('mutateRowsTs', tableName, [{ 1: row, 2: list }], ts, attributesOf(options));
  return {};
}

/** The class of an error is the last one that its text names before the message. */
const withClassName = (run) => (context, call) =>
  run(context, call).catch((error) => {
    const names = /^(?:(?:\w+\.)+(\w+): )+/.exec(error.message);
    const className = error.field === 2 ? 'IllegalArgumentException' : names?.[1];
    throw Object.assign(error, { className });
  });

export const THRIFT_PATHS = [
  { name: 'Thrift 1', supports: supportsThrift1, run: withClassName(runThrift1) },
  { name: 'Thrift 2', supports: supportsThrift2, run: withClassName(runThrift2) },
];
