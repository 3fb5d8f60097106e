/**
 * Refuses an option that selects cells but is empty or undefined, as in a delete with
 * `{ columns: [] }`. Ignoring it would widen the delete or the condition. The arguments are the
 * caller's and still unchecked: malformed ones fail later. Functions throw
 * IllegalArgumentException.
 */
import { IllegalArgumentException, refuseOptions } from '../model/index.ts';
import type { CheckedCall } from '../model/index.ts';
import { DELETE_LISTS } from '../mutation/index.ts';

type Members = Readonly<Record<string, unknown>>;

const isObject = (value: unknown): value is Members => typeof value === 'object' && value !== null;
const isEmpty = (value: unknown): boolean =>
  value === undefined || value === null || (Array.isArray(value) && value.length === 0);

const onTable = (table?: string): string => (table === undefined ? '' : ` on table ${table}`);

/** Refuses an option that is present without a value. `effect` says what the call would do. */
export function checkSelector(
  { mistakes, operation, table }: CheckedCall,
  options: unknown,
  option: string,
  effect: string,
): void {
  if (!isObject(options) || !(option in options) || !isEmpty(options[option])) return;
  if (!mistakes.isOwnCall) return;
  const value = Array.isArray(options[option]) ? 'empty' : String(options[option]);
  throw new IllegalArgumentException(
    `The option ${option} of ${operation}${onTable(table)} is ${value}, which would ${effect}: give it a value, skip the call, or omit the option if you mean that`,
    { table },
  );
}

/** Whether a value is a Set or a Map with entries. Code that reads its members sees none of them. */
const isFilledCollection = (value: unknown): boolean =>
  isObject(value) && Symbol.iterator in value && Number(Reflect.get(value, 'size')) > 0;

/** Checks the arguments after the row of a delete. */
export function checkDelete(call: CheckedCall, spec: unknown, surplus: unknown): void {
  refuseOptions(call.operation, surplus);
  checkDeleteSpec(call, spec);
}

/** Also refuses columns in a Set, which would delete the whole row. */
function checkDeleteSpec(call: CheckedCall, spec: unknown): void {
  if (!isObject(spec)) return;
  if (isFilledCollection(spec))
    throw new IllegalArgumentException('delete takes { columns: [...] }, not a Set or a Map');
  if (typeof spec['then'] === 'function' || spec['size'] === 0) {
    const { mistakes, operation, table } = call;
    if (!mistakes.isOwnCall) return;
    throw new IllegalArgumentException(
      `The option spec of ${operation}${onTable(table)} is a promise or an empty collection, which would delete the whole row: write { ts } or { columns: [...] }`,
      { table },
    );
  }
  // The delete itself refuses null.
  if (spec['ts'] === null || DELETE_LISTS.some((list) => spec[list] === null)) return;
  if (DELETE_LISTS.every((list) => isEmpty(spec[list]))) {
    for (const list of DELETE_LISTS) checkSelector(call, spec, list, 'delete the whole row');
  }
  checkSelector(call, spec, 'ts', 'delete the current values too');
}

export function checkCondition(call: CheckedCall, condition: unknown): void {
  if (!isObject(condition)) return;
  // A list of no filters passes every cell, as no filter does.
  const { filter } = condition;
  const isList = isObject(filter) && filter['type'] === 'FilterList';
  const given = isList ? { filter: filter['filters'] } : condition;
  checkSelector(call, given, 'filter', 'let the condition hold for any row that exists');
  checkSelector(call, condition, 'timeRange', 'let the condition see cells of any time');
}

/** Checks one operation of a batch or a load, or a list of them. */
export function checkSelectorsIn(call: CheckedCall, given: unknown): void {
  if (!Array.isArray(given)) return checkOperationSelectors(call, given, true);
  for (const one of given) checkOperationSelectors(call, one, true);
}

function checkOperationSelectors(call: CheckedCall, one: unknown, isOuter: boolean): void {
  if (!isObject(one) || 'put' in one) return;
  if (one['spec'] !== undefined) {
    checkDeleteSpec(
      typeof one['table'] === 'string' ? { ...call, table: one['table'] } : call,
      one['spec'],
    );
  }
  const inner = isOuter ? (one['mutations'] ?? one['action']) : undefined;
  if (inner === undefined) return;
  checkCondition(call, one['condition']);
  for (const mutation of [inner].flat()) checkOperationSelectors(call, mutation, false);
}
