/**
 * Copies the arguments that `abstract-level` would keep by reference, so that a caller may reuse
 * its buffers at once. It keeps those of a chained batch until `write`, and those of any call until
 * the database or sublevel has opened. All other calls reach the store, which copies, at once.
 */
import { types } from 'node:util';
import { AbstractChainedBatch } from 'abstract-level';
import { wrapMethod } from './methods.ts';
import type { Method } from './methods.ts';

/** The part of a database or sublevel that this file uses. */
interface Level {
  readonly status: string;
  readonly hooks: { readonly prewrite: { readonly noop: boolean } };
  _batch(operations: readonly unknown[], options: object): Promise<void>;
}

type Copier = (argument: unknown) => unknown;

/** The members of options and operations that hold keys and values. */
const DATA_MEMBERS = ['key', 'value', 'gt', 'gte', 'lt', 'lte'];

/** The methods that wait for the open, each with the copiers of its arguments before the options. */
const DEFERRED: Readonly<Record<string, readonly Copier[]>> = {
  get: [copyData],
  getMany: [copyData],
  has: [copyData],
  hasMany: [copyData],
  put: [copyData, copyData],
  del: [copyData],
  batch: [(operations) => (Array.isArray(operations) ? operations.map(copyMembers) : operations)],
  clear: [],
  iterator: [],
  keys: [],
  values: [],
};

/** Makes the class of a database or sublevel copy the arguments that it keeps. */
export function copyAtTheCall(prototype: object): void {
  for (const [name, copiers] of Object.entries(DEFERRED)) {
    wrapMethod<Level>(
      prototype,
      name,
      (method) =>
        function (...args) {
          if (this.status !== 'opening') return method.apply(this, args);
          const copies = args.map((argument, index) => (copiers[index] ?? copyMembers)(argument));
          return copySeekTargets(method.apply(this, copies) as { seek?: Method<unknown> });
        },
    );
  }
  wrapMethod<Level>(
    prototype,
    '_chainedBatch',
    () =>
      function () {
        return new CopyingBatch(this);
      },
  );
}

/** An iterator that was made before the open also defers its seeks. */
function copySeekTargets(result: { seek?: Method<unknown> }): unknown {
  const { seek } = result;
  if (seek === undefined) return result;
  const copying: Method<unknown> = function (target, options) {
    return seek.call(this, copyData(target), options);
  };
  // Not a literal in the assignment, which V8 would allocate among its old objects.
  result.seek = copying;
  return result;
}

/**
 * Returns a deep copy of a key or value that is made of bytes, arrays and plain objects. An
 * instance of another class is returned as it is, because only its encoding understands it.
 */
export function copyData<T>(data: T, copies?: Map<unknown, unknown>): T {
  if (typeof data !== 'object' || data === null) return data;
  // Buffer's own `slice` shares the memory.
  if (types.isTypedArray(data)) return Uint8Array.prototype.slice.call(data) as T;
  const kind: unknown = Object.getPrototypeOf(data);
  if (kind !== Object.prototype && kind !== Array.prototype) return data;
  if (copies?.has(data)) return copies.get(data) as T;
  const copy = (Array.isArray(data) ? data.slice() : { ...data }) as Record<string, unknown>;
  const known = (copies ?? new Map<unknown, unknown>()).set(data, copy);
  for (const name of Object.keys(copy)) copy[name] = copyData(copy[name], known);
  return copy as T;
}

/** Copies options or an operation. Encodings, snapshots and sublevels keep their identity. */
function copyMembers(given: unknown): unknown {
  if (typeof given !== 'object' || given === null) return given;
  // A getter of another class may need the instance's private fields.
  if (Object.getPrototypeOf(given) !== Object.prototype) return given;
  const copy: Record<string, unknown> = { ...given };
  for (const name of DATA_MEMBERS) if (name in copy) copy[name] = copyData(copy[name]);
  return copy;
}

/** The declaration of this class omits the arguments that a subclass passes. */
const Batch: new (db: Level, options: object) => AbstractChainedBatch<Level, unknown, unknown> =
  AbstractChainedBatch;

class CopyingBatch extends Batch {
  #operations: unknown[] = [];

  constructor(db: Level) {
    super(db, { add: true });
  }

  override put(key: unknown, value: unknown, options?: object): this {
    return super.put(this.#forHooks(key), this.#forHooks(value), options!);
  }

  override del(key: unknown, options?: object): this {
    return super.del(this.#forHooks(key), options!);
  }

  /** Takes an operation with encoded members, which may still be the caller's memory. */
  _add(operation: { key: unknown; value?: unknown }): void {
    operation.key = copyEncoded(operation.key);
    if ('value' in operation) operation.value = copyEncoded(operation.value);
    this.#operations.push(operation);
  }

  _clear(): void {
    this.#operations = [];
  }

  _write(options: object): Promise<void> {
    return this.db._batch(this.#operations, options);
  }

  /** The operations that a hook derives from an argument reach `_add` only at `write`. */
  #forHooks(data: unknown): unknown {
    return this.db.hooks.prewrite.noop ? data : copyData(data);
  }
}

const copyEncoded = (encoded: unknown): unknown =>
  types.isUint8Array(encoded) ? Buffer.from(encoded) : encoded;
