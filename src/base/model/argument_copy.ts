/** Copies of arguments that are read after the call has returned. */
import { isBytes, isDate, isPlainObject } from '../../io/index.ts';
import { requireObject } from './values.ts';

/** No valid argument is nested this deeply. What lies deeper is left to its own check to refuse. */
const DEPTH_MAX = 500;
/**
 * The prototype of copies. Without Object's, a member named `__proto__` stays a member. With none
 * at all, V8 would make each copy a hash table.
 */
const NO_MEMBERS = Object.freeze(Object.create(null) as object);
/** Getters may make new instances without end, so each instance counts as this many levels. */
const INSTANCE_DEPTH = 100;

const OWN = new WeakSet<object>();

/** Returns a value that Cellar has made itself and never changes. From now on it is not copied. */
export const asOwn = <T extends object>(value: T): T => (OWN.add(value), value);

/**
 * Returns a deep copy of the bytes, dates, arrays and objects in an argument, so that the caller may
 * reuse them. Custom filters have state and are kept as they are, as are maps and other built-ins.
 */
export function copyArgument<T>(value: T): T {
  if (typeof value !== 'object' || value === null || OWN.has(value)) return value;
  return copyValue(value, new Map(), 0) as T;
}

/** Returns a copy of the options that has the member `name`: their own, or else `value`. */
export function withOption<T extends object, K extends keyof T>(
  options: T | undefined,
  name: K,
  value: T[K],
): T {
  if (options === undefined || options === null) return { [name]: value } as T;
  requireObject(options, 'Options');
  // V8 gives a new shape to each copy that begins with a spread and then gets another member.
  const copy = isPlainObject(options) ? { [name]: value, ...options } : copyArgument(options);
  if (copy[name] === undefined) copy[name] = value;
  return copy;
}

/**
 * Returns the members that a read of the object finds and `for…in` does not, such as the getters of
 * its class; null if it has none. Methods are left out, but for the option `onHidden`.
 */
export function hiddenMembersOf(value: object): Record<string, unknown> | null {
  let hidden: Record<string, unknown> | null = null;
  for (let at = value; !isPlainObject(at);) {
    at = Object.getPrototypeOf(at) as object;
    for (const [name, member] of Object.entries(Object.getOwnPropertyDescriptors(at))) {
      const isMethod = typeof member.value === 'function' && name !== 'onHidden';
      if (isMethod || member.enumerable === true || Object.hasOwn(value, name)) continue;
      (hidden ??= Object.create(NO_MEMBERS) as Record<string, unknown>)[name] = Reflect.get(
        value,
        name,
      );
    }
  }
  return hidden;
}

/** Returns an empty object that inherits these members as an instance inherits its getters. */
export function withHiddenMembers(hidden: object): Record<string, unknown> {
  const prototype = Object.create(NO_MEMBERS) as object;
  for (const [name, value] of Object.entries<unknown>({ ...hidden })) {
    Object.defineProperty(prototype, name, { value, writable: true });
  }
  return Object.create(prototype) as Record<string, unknown>;
}

/** `copies` makes a cyclic argument end, and a shared buffer be copied once. */
function copyValue(value: unknown, copies: Map<object, unknown>, depth: number): unknown {
  if (typeof value !== 'object' || value === null || depth > DEPTH_MAX) return value;
  const known = copies.get(value);
  if (known !== undefined) return known;
  const copy = isBytes(value) ? Buffer.from(value) : emptyLike(value, copies, depth);
  if (copy === null) return isDate(value) ? new Date(value.getTime()) : value;
  copies.set(value, copy);
  if (isBytes(copy)) return copy;
  const members = copy as Record<string | number, unknown>;
  if (Array.isArray(value)) {
    value.forEach((item, index) => (members[index] = copyValue(item, copies, depth + 1)));
    return copy;
  }
  for (const name in value) {
    members[name] = copyValue((value as Record<string, unknown>)[name], copies, depth + 1);
  }
  return copy;
}

function emptyLike(value: object, copies: Map<object, unknown>, depth: number): object | null {
  if (Array.isArray(value)) return new Array<unknown>(value.length);
  if ('filterCell' in value) return null;
  if (isPlainObject(value)) return Object.create(NO_MEMBERS) as object;
  // The `make` of a CustomFilter spec may be a method.
  if ('make' in value || Object.prototype.toString.call(value) !== '[object Object]') return null;
  const hidden = hiddenMembersOf(value) ?? {};
  return withHiddenMembers(copyValue(hidden, copies, depth + INSTANCE_DEPTH) as object);
}
