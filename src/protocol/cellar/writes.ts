/**
 * The calls that write. Their target is `['writes', table]`, their method is the table's, and their
 * arguments are packed operations and a list of values:
 *
 *     operation   kind (1), and then
 *       get             row; takes its options from the values
 *       single          one mutation (base/mutation/packed.ts)
 *       any other       count (4), mutations; `mutateRows` then has the count (4) of its conditions
 *
 * Conditions may have filters, so each is taken from the values too.
 *
 * A call is a batch or a group. The operations of a `batch` are one call of the API. A *group*
 * carries independent writes, each of which is a call of the API with any method. The group's
 * target and method are those of its first write. If a write is for another table than the one
 * before it, its kind has the flag `OTHER_TABLE`, and it first takes the table's name from the
 * values. The server responds in parts, so that no write waits for the others.
 */
import { WriteRequest, forRowsWrite, toRequest, toRowConditions } from '../../base/calls/index.ts';
import type { BatchRequest } from '../../base/calls/index.ts';
import { equalBytes } from '../../base/cell/index.ts';
import { requireArray } from '../../base/model/index.ts';
import type {
  CheckAndMutateResult,
  Condition,
  HiddenPut,
  MutateRowsOptions,
  Result,
} from '../../base/model/index.ts';
import {
  PackedReader,
  isReplacement,
  malformedPacked,
  toByteCondition,
} from '../../base/mutation/index.ts';
import type { CallerMutation, PackedWriter } from '../../base/mutation/index.ts';
import { isBytes, toError } from '../../io/index.ts';

/** On the wire: an operation's kind is its index here. */
const KINDS = ['get', 'single', 'mutateRow', 'mutateRows', 'checkAndMutate'] as const;
const OTHER_TABLE = 0x80;

/** The most writes in a call that is no batch. They all begin in one step. */
export const GROUP_WRITES_MAX = 256;

/** Stands in the place of `true` in a response that others follow. */
export const PART = 'part';

/** A call of the `onHidden` with this index in `PackedWriter#listeners`. */
export type HiddenReport = readonly [listener: number, put: HiddenPut];

/** The outcome of an operation. A bare TSO stands for a write without a condition or a result. */
export type SentOutcome =
  | bigint
  | Error
  | readonly [tso: bigint | null, result: Result | null, processed: boolean | undefined];

/**
 * The response to a batch has the outcome of each operation. Any other has an index before each
 * outcome. The list is flat, because a server encodes only such a list in steps.
 */
export type WritesResponse = [hidden: HiddenReport[], ...outcomes: (SentOutcome | number)[]];

/** A write of a group. `request` is an error if it fails the checks of its method. */
export interface GroupWrite {
  readonly table: unknown;
  readonly method: string;
  readonly request: WriteRequest | Error;
}

/** Returns the outcome of an operation that has succeeded. */
export function toSentOutcome(
  { tso, result, processed }: Omit<CheckAndMutateResult, 'processed'> & { processed?: boolean },
  isConditional: boolean,
): SentOutcome {
  if (isConditional) return [tso, result, processed];
  return tso !== null && result === null ? tso : [tso, result, undefined];
}

/** Packs an operation, but not its values. `nonce` is for a write none of whose mutations has one. */
export function packOperation(
  out: PackedWriter,
  request: BatchRequest,
  nonce: Uint8Array | null,
  hasOtherTable: boolean = false,
): void {
  out.byte(KINDS.indexOf(request.kind) | (hasOtherTable ? OTHER_TABLE : 0));
  if (request.kind === 'get') return out.bytes(request.row);
  const { kind, mutations } = request;
  if (kind !== 'single') out.count(mutations.length);
  out.mutation(mutations[0]!, nonce);
  for (let i = 1; i < mutations.length; i++) out.mutation(mutations[i]!);
  if (kind === 'mutateRows') out.count(request.conditions.length);
}

/** Reads the arguments of a call. Throws IllegalArgumentException for ones that no client sends. */
export class OperationReader {
  /** Gets the calls of the operations' `onHidden`. */
  readonly hidden: HiddenReport[] = [];
  readonly #input: PackedReader;
  readonly #values: readonly unknown[];
  #valuesRead = 0;

  constructor([packed, values]: readonly unknown[]) {
    if (!isBytes(packed)) throw malformedPacked('it is no bytes');
    requireArray(values, 'The values of packed writes');
    this.#input = new PackedReader(packed, (listener, put) => this.hidden.push([listener, put]));
    this.#values = values;
  }

  get hasMore(): boolean {
    return this.#input.hasMore;
  }

  /** Returns up to `countMax` operations of a batch. One that fails the checks of its method is that error. */
  read(countMax: number): (BatchRequest | Error)[] {
    const operations: (BatchRequest | Error)[] = [];
    while (this.hasMore && operations.length < countMax) {
      const kind = kindOf(this.#input.byte());
      if (kind === 'mutateRows') throw misfit(kind);
      operations.push(kind === 'get' ? this.#get() : this.#write(kind));
    }
    return operations;
  }

  /** Returns all writes of a group, whose call names `callTable`. */
  readGroup(callTable: unknown): GroupWrite[] {
    const writes: GroupWrite[] = [];
    let table = callTable;
    while (this.hasMore) {
      if (writes.length === GROUP_WRITES_MAX)
        throw malformedPacked(`a call has more than ${GROUP_WRITES_MAX}`);
      const head = this.#input.byte();
      if (head & OTHER_TABLE) table = this.#value();
      const kind = kindOf(head & ~OTHER_TABLE);
      if (kind === 'get') throw misfit(kind);
      const request = this.#write(kind);
      const method = kind === 'single' ? (request as WriteRequest).method : kind;
      writes.push({ table, method, request });
    }
    return writes;
  }

  #get(): BatchRequest | Error {
    const get = { get: this.#input.bytes(), options: this.#value() };
    return errorOr(() => toRequest(get as never));
  }

  #write(kind: WriteRequest['kind']): WriteRequest | Error {
    const input = this.#input;
    if (kind === 'single') return new WriteRequest(kind, [input.mutation()]);
    const mutations = this.#mutations(kind === 'mutateRows');
    if (kind === 'mutateRow') return new WriteRequest(kind, mutations);
    if (kind === 'checkAndMutate') {
      const given = this.#value() as Condition;
      const { row } = mutations[0]!;
      return errorOr(() => new WriteRequest(kind, mutations, [toByteCondition(row, given)]));
    }
    const conditions: unknown[] = [];
    for (let left = input.count(); left > 0; left--) conditions.push(this.#value());
    const options = conditions.length === 0 ? undefined : ({ conditions } as MutateRowsOptions);
    return errorOr(() => new WriteRequest(kind, forRowsWrite(mutations), toRowConditions(options)));
  }

  #mutations(hasSeveralRows: boolean): CallerMutation[] {
    const mutations: CallerMutation[] = [];
    for (let left = this.#input.count(); left > 0; left--) {
      const one = this.#input.mutation();
      if (isReplacement(one)) throw malformedPacked('a replace is combined with other writes');
      if (!hasSeveralRows && !equalBytes(one.row, (mutations[0] ?? one).row))
        throw malformedPacked('a mutation is of another row');
      mutations.push(one);
    }
    if (mutations.length === 0) throw malformedPacked('it has no mutations');
    return mutations;
  }

  #value(): unknown {
    if (this.#valuesRead === this.#values.length) throw malformedPacked('its values are too few');
    return this.#values[this.#valuesRead++];
  }
}

function kindOf(index: number): (typeof KINDS)[number] {
  const kind = KINDS[index];
  if (kind === undefined) throw malformedPacked('its kind is unknown');
  return kind;
}

const misfit = (method: string): Error =>
  malformedPacked(`${method} does not fit the call's method`);

function errorOr<T>(make: () => T): T | Error {
  try {
    return make();
  } catch (error) {
    return toError(error);
  }
}

/** Returns the mutations in `packed`, at least one. Throws as `PackedReader` does. */
export function unpackMutations(packed: unknown, hidden?: HiddenReport[]): CallerMutation[] {
  if (!isBytes(packed)) throw malformedPacked('it is no bytes');
  const input = new PackedReader(packed, hidden && ((index, put) => hidden.push([index, put])));
  const mutations = [input.mutation()];
  while (input.hasMore) mutations.push(input.mutation());
  return mutations;
}
