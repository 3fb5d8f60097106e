/** The path through the REST gateway's resources, with JSON bodies. */
import { RequestMemory } from '../../../src/server/memory/index.ts';
import { GATEWAY_LIMITS } from '../../../src/server/gateway/index.ts';
import { RestGateway } from '../../../src/server/gateway/rest/index.ts';
import { memoryEnv } from '../../../src/io/index.ts';
import { splitColumn, toValueBytes } from '../../../src/base/model/index.ts';
import { cellText, kindOf, optionsOf } from './harness.ts';

/** The options that the API can carry, by mutation. */
const OPTIONS = {
  put: ['ts'],
  delete: ['ts', 'columns', 'families'],
  increment: ['returnResults'],
  append: ['returnResults'],
};

const hasOnly = (object, keys) => Object.keys(object ?? {}).every((key) => keys.includes(key));
const base64 = (bytes) => Buffer.from(bytes).toString('base64');
const columnOf = ({ family, qualifier }) =>
  Buffer.concat([Buffer.from(`${family}:`), Buffer.from(qualifier)]);

/** Returns the cells of a put, increment or append in the list form. */
function cellsOf({ values, amounts }) {
  const given = values ?? amounts ?? [];
  if (Array.isArray(given)) return given;
  return Object.entries(given).map(([column, value]) => ({
    ...splitColumn(column),
    [values ? 'value' : 'amount']: value,
  }));
}

function supports({ mutations, condition }) {
  const [mutation] = mutations;
  if (mutations.length !== 1) return false;
  const kind = kindOf(mutation);
  const cells = cellsOf(mutation);
  const members = ['family', 'qualifier', 'value', 'amount', ...(kind === 'put' ? ['ts'] : [])];
  if (!hasOnly(optionsOf(mutation), OPTIONS[kind])) return false;
  if (!cells.every((cell) => hasOnly(cell, members))) return false;
  if (condition === undefined) return true;
  const isPut = (cell) => columnOf(cell).equals(columnOf(splitColumn(condition.column)));
  const isEquality = (condition.operator ?? 'EQUAL') === 'EQUAL';
  const isPlain = hasOnly(condition, ['column', 'operator', 'value']);
  return kind === 'put' && isEquality && isPlain && cells.some(isPut);
}

function requestOf({ tableName, row, mutations: [mutation], condition }) {
  const kind = kindOf(mutation);
  const { ts, columns = [], families = [], returnResults = true } = optionsOf(mutation) ?? {};
  const path = `/${tableName}/${row}`;
  if (kind === 'delete') {
    const names = [...families, ...columns.map((column) => columnOf(splitColumn(column)))];
    const encoded = names.map((name) => Buffer.from(name).toString('hex').replace(/../g, '%$&'));
    return { method: 'DELETE', target: `${path}/${encoded.join()}/${ts ?? ''}` };
  }
  const cells = cellsOf(mutation);
  const expected = condition
    ? [{ ...splitColumn(condition.column), value: condition.value ?? '' }]
    : [];
  const Cell = [...cells, ...expected].map((cell) => ({
    column: base64(columnOf(cell)),
    timestamp: (cell.ts ?? ts)?.toString(),
    $: base64(toValueBytes(kind === 'increment' ? String(cell.amount) : cell.value)),
  }));
  const query = kind === 'put' && !condition ? '' : `?check=${kind}&rr=${returnResults}`;
  return { method: 'PUT', target: path + query, body: JSON.stringify({ Row: [{ Cell }] }) };
}

async function run({ store }, call) {
  const deps = {
    connection: store,
    limits: GATEWAY_LIMITS,
    memory: new RequestMemory(),
    hbaseVersion: '',
    startedMs: 0,
  };
  const { body = '', ...line } = requestOf(call);
  const { response } = await new RestGateway(deps, memoryEnv()).handle({
    ...line,
    origin: '',
    serverAddress: '',
    headers: { 'content-type': 'application/json' },
    caller: { name: '', isAdmin: true },
    readBody: () => Promise.resolve(Buffer.from(body)),
    chooseType: () => 'application/json',
  });
  const text = Buffer.from(response.body ?? []).toString();
  if (response.status >= 400) {
    const className = /^(\w+): /m.exec(text)?.[1] ?? 'IllegalArgumentException';
    throw Object.assign(new Error(text), { className });
  }
  const cells = (text === '' ? [] : JSON.parse(text).Row[0].Cell).map(({ column, $ }) => {
    const name = Buffer.from(column, 'base64');
    const colon = name.indexOf(':');
    return cellText(name.subarray(0, colon), name.subarray(colon + 1), Buffer.from($, 'base64'));
  });
  return { processed: response.status !== 304, cells };
}

export const REST_PATH = { name: 'REST', supports, run };
