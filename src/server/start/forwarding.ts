/**
 * Returns an object whose properties, methods and class are always those of `current()`. It lets
 * a test server replace its store under clients that stay connected.
 */
export function forwarding<T extends object>(current: () => T): T {
  return new Proxy({} as T, {
    get(_, key) {
      const target = current();
      const value: unknown = Reflect.get(target, key);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
    has: (_, key) => key in current(),
    getPrototypeOf: () => Reflect.getPrototypeOf(current()),
  });
}
