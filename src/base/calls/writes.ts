/** The requests of writes. Every function throws as `toByteMutation` does. */
import { mapKeyOf, toStringBinary } from '../cell/index.ts';
import {
  IllegalArgumentException,
  checkOptionNames,
  refuseOptions,
  requireArray,
  requireObject,
} from '../model/index.ts';
import type {
  Bytes,
  CheckedCall,
  Condition,
  Mistakes,
  MutateRowsOptions,
  MutateRowsResult,
  Mutation,
  ReplaceOptions,
  RowCondition,
  Values,
} from '../model/index.ts';
import { copyArgument } from '../model/argument_copy.ts';
import type { RankedRecord, RecordChange } from '../model/saved_types/record_encoder.ts';
import {
  MUTATE_DELETE,
  ONLY_TYPED,
  cellKeysOf,
  checkMutations,
  columnKey,
  hasLostPut,
  isDelta,
  methodOfMutation,
  ownRow,
  toByteCondition,
  toByteMutation,
  toReplacement,
  toRowMutations,
} from '../mutation/index.ts';
import type { CallerCondition, CallerMutation } from '../mutation/index.ts';
import { checkCondition, checkSelector } from './selectors.ts';

const NO_CONDITIONS: readonly CallerCondition[] = [];
const ROWS_OPTIONS: ReadonlySet<string> = new Set(['conditions']);

/** Mutations that are committed together, if all conditions hold. */
export class WriteRequest {
  /** `single` is a put, replace, delete, increment or append. The others are names of methods. */
  readonly kind: 'single' | 'mutateRow' | 'mutateRows' | 'checkAndMutate';
  /** At least one. */
  readonly mutations: readonly CallerMutation[];
  /** One in `checkAndMutate`, any number in `mutateRows`, and otherwise none. */
  readonly conditions: readonly CallerCondition[];

  constructor(
    kind: WriteRequest['kind'],
    mutations: readonly CallerMutation[],
    conditions: readonly CallerCondition[] = NO_CONDITIONS,
  ) {
    this.kind = kind;
    this.mutations = mutations;
    this.conditions = conditions;
  }

  /** The row of the first mutation, which is the only one except in `mutateRows`. */
  get row(): Uint8Array {
    return this.mutations[0]!.row;
  }

  /** The name of the table's method that makes this request. */
  get method(): string {
    return this.kind === 'single' ? methodOfMutation(this.mutations[0]!) : this.kind;
  }
}

/** Returns the request of a put, delete, increment or append. */
export const toWrite = (mutation: Mutation): WriteRequest =>
  new WriteRequest('single', [toByteMutation(mutation)]);

/** Returns the request of `replace`. */
export const toReplace = (row: Bytes, values: Values, options?: ReplaceOptions): WriteRequest =>
  new WriteRequest('single', [toReplacement(row, values, options)]);

/** Returns the request of `mutateRow`. Throws WrongRowIOException for a mutation of another row. */
export const toRowWrite = (row: Bytes, mutations: readonly Mutation[]): WriteRequest =>
  new WriteRequest('mutateRow', toRowMutations(row, mutations));

/** Returns the request of `checkAndMutate`. Throws as `toRowWrite` does. */
export function toCheckedWrite(
  row: Bytes,
  condition: Condition,
  action: Mutation | readonly Mutation[],
): WriteRequest {
  const given = (Array.isArray(action) ? action : [action]) as readonly Mutation[];
  const mutations = toRowMutations(row, given);
  const checked = toByteCondition(mutations[0]!.row, condition);
  return new WriteRequest('checkAndMutate', mutations, [checked]);
}

/** Returns the request of a write that `TableBackend#tryRecord` takes. */
export function toRecordWrite(
  row: Bytes,
  record: RankedRecord | null,
  change: RecordChange | undefined,
): WriteRequest {
  if (record === null) return toWrite({ delete: row });
  const values = record.toValues();
  if (change?.method === 'replace') {
    const replacement = { ...toReplacement(row, values), scope: change.scope };
    return new WriteRequest('single', [replacement]);
  }
  const put = { put: row, values, options: ONLY_TYPED };
  return change ? toCheckedWrite(row, change.presence.condition, put) : toWrite(put);
}

/**
 * Runs `mutateRows` through `write`. Returns the TSO or, if the options have conditions, whether
 * those held too. Throws as `write` does.
 */
export async function mutateRows(
  given: readonly Mutation[],
  options: MutateRowsOptions | undefined,
  write: (request: WriteRequest) => Promise<MutateRowsResult>,
): Promise<MutateRowsResult | bigint | null> {
  checkMutations(given);
  const mutations = forRowsWrite(given.map(toByteMutation));
  const conditions = toRowConditions(options);
  const { processed, tso } = await write(new WriteRequest('mutateRows', mutations, conditions));
  return conditions === undefined ? tso : { processed, tso };
}

/** Returns the mutations as `mutateRows` runs them. Throws as `checkChangedOnce` does. */
export function forRowsWrite(mutations: CallerMutation[]): CallerMutation[] {
  if (!mutations.some(isDelta)) return mutations;
  checkChangedOnce('mutateRows', mutations);
  return mutations.map((one) => (isDelta(one) ? { ...one, returnResults: false } : one));
}

/** Returns the conditions in the options of `mutateRows`, or undefined if it names none. */
export function toRowConditions(
  options: MutateRowsOptions | undefined,
): CallerCondition[] | undefined {
  // As the callback of `map`, the method gets an index here.
  if (typeof options !== 'object' || options === null) return undefined;
  const { conditions } = options;
  if (conditions === undefined) return undefined;
  checkOptionNames(options, ROWS_OPTIONS, 'mutateRows');
  requireArray(conditions, 'conditions');
  return Array.from(conditions, (given: RowCondition) => {
    requireObject(given, 'A condition');
    const { row, ...condition } = copyArgument(given);
    return toByteCondition(ownRow(row), condition);
  });
}

/** Refuses the options of `mutateRows` with which it would write without a condition that was meant. */
export function checkRowsOptions(
  call: CheckedCall,
  options: { conditions?: unknown } | undefined,
): void {
  if (options === undefined) return;
  const conditions = options?.conditions;
  const isCondition = (one: unknown): boolean =>
    typeof one === 'object' && one !== null && 'row' in one && ('column' in one || 'filter' in one);
  if (conditions === undefined && [options].flat().some(isCondition))
    throw new IllegalArgumentException('mutateRows takes its conditions as { conditions: [...] }');
  refuseOptions(call.operation, options, ['conditions']);
  checkSelector(call, options, 'conditions', 'write without a condition');
  if (Array.isArray(conditions)) for (const one of conditions) checkCondition(call, one);
}

/**
 * Throws IllegalArgumentException for the writes of a program's call that would lose each other. They
 * share a timestamp, and start from the stored row.
 */
export function refuseLostWrites(
  mistakes: Mistakes,
  table: string,
  { kind, mutations }: WriteRequest,
): void {
  if (kind === 'single' || !mistakes.isOwnCall) return;
  if (mutations.length > 1 && hasLostPut(mutations)) {
    throw new IllegalArgumentException(
      `A delete of ${kind} on table ${table} would hide a write after it, because they share a timestamp: use replace(row, values), or transact`,
      { table },
    );
  }
  // `mutateRows` has checked that for every caller.
  if (kind !== 'mutateRows' && mutations.some(isDelta)) checkChangedOnce(kind, mutations);
}

/**
 * Refuses a second write of a column that is incremented or appended to. Each would start from the
 * stored value and only the last would stay, so a transfer from an account to itself would add money.
 */
function checkChangedOnce(operation: string, mutations: readonly CallerMutation[]): void {
  const wasDelta = new Map<string, boolean>();
  for (const mutation of mutations) {
    if (mutation.type === MUTATE_DELETE) continue;
    const { row } = mutation;
    for (const { family, qualifier } of cellKeysOf(mutation)) {
      const key = `${row.length} ${mapKeyOf(row)}${columnKey(family, qualifier)}`;
      if (wasDelta.has(key) && (wasDelta.get(key)! || isDelta(mutation))) {
        throw new IllegalArgumentException(
          `${operation} writes column ${family}:${toStringBinary(qualifier)} of row '${toStringBinary(row)}' twice, and an increment or append would not see the other write: combine them, or use transact`,
        );
      }
      wasDelta.set(key, isDelta(mutation));
    }
  }
}
