/** Copies of arguments that are read after the call has returned. */
import { isBytes, isDate, isPlainObject } from '../io/index.ts';

/** No valid argument is nested this deeply. What lies deeper is left to its own check to refuse. */
const DEPTH_MAX = 500;
/**
 * The prototype of copies. Without Object's, a member named `__proto__` stays a member. With none
 * at all, V8 would make each copy a hash table.
 */
const NO_MEMBERS = Object.freeze(Object.create(null) as object);

/**
 * Returns a deep copy of the bytes, dates, arrays and plain objects in an argument, so that the
 * caller may reuse them. Class instances and custom filters have state and are kept as they are.
 */
export function copyArgument<T>(value: T): T {
  return typeof value === 'object' ? (copyValue(value, new Map(), 0) as T) : value;
}

/** `copies` makes a cyclic argument end, and a shared buffer be copied once. */
function copyValue(value: unknown, copies: Map<object, unknown>, depth: number): unknown {
  if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) return value;
  const known = copies.get(value);
  if (known !== undefined) return known;
  const copy = isBytes(value) ? Buffer.from(value) : emptyLike(value);
  if (copy === null) return isDate(value) ? new Date(value.getTime()) : value;
  copies.set(value, copy);
  if (isBytes(copy)) return copy;
  const members = copy as Record<string | number, unknown>;
  if (Array.isArray(value)) {
    value.forEach((item, index) => (members[index] = copyValue(item, copies, depth + 1)));
    return copy;
  }
  for (const name of Object.keys(value)) {
    members[name] = copyValue((value as Record<string, unknown>)[name], copies, depth + 1);
  }
  return copy;
}

function emptyLike(value: object): object | null {
  if (Array.isArray(value)) return new Array<unknown>(value.length);
  return isPlainObject(value) && !('filterCell' in value)
    ? (Object.create(NO_MEMBERS) as object)
    : null;
}
