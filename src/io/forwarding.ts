import { types } from 'node:util';

const SELF = Symbol('self');

/** Lets `behindProxy` find this object. */
export function markSelf(own: object): void {
  (own as { [SELF]?: object })[SELF] = own;
}

/** Returns the marked object that a Proxy stands for, unseen by its `get`. Returns any other as it is. */
export const behindProxy = <T extends object>(given: T): T =>
  types.isProxy(given)
    ? ((Reflect.getOwnPropertyDescriptor(given, SELF)?.value as T) ?? given)
    : given;

/**
 * Returns an object whose properties, methods and class are always those of `current()`. It lets a
 * test's store be replaced under the clients and handles that use it. A property that is set on the
 * result, as a spy is, stays there and takes precedence.
 */
export function forwarding<T extends object>(current: () => T): T {
  return new Proxy({} as T, {
    get(own, key) {
      if (Object.hasOwn(own, key)) return withReceiver(Reflect.get(own, key), current);
      const target = current();
      const value: unknown = Reflect.get(target, key);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
    has: (_, key) => key in current(),
    getPrototypeOf: () => Reflect.getPrototypeOf(current()),
  });
}

/** Unlike `bind`, this keeps a function's properties, in which a spy records its calls. */
function withReceiver(value: unknown, current: () => object): unknown {
  if (typeof value !== 'function') return value;
  return new Proxy(value, {
    apply: (call, _, args): unknown => Reflect.apply(call, current(), args),
  });
}
