/**
 * The one place where Cellar replaces a public method: to check its arguments first, to time it for
 * the slow log, or in tests to follow calls beside `tx`.
 */

export type Method = (this: unknown, ...args: unknown[]) => unknown;
/** Runs in place of `method`, and calls it with the receiver `self`. */
export type Around = (method: Method, self: unknown, args: unknown[]) => unknown;

/**
 * Wraps each method that `target`, an object or a prototype, has and `table` lists, unless `aroundOf`
 * returns null for its entry. A wrapper has its method's name. Returns `target`.
 */
export function wrapMethods<T extends object, Entry>(
  target: T,
  table: Readonly<Record<string, Entry>>,
  aroundOf: (entry: Entry, name: string) => Around | null,
): T {
  const methods = target as Record<string, Method | undefined>;
  for (const name in table) {
    const method = methods[name];
    const around = method && aroundOf(table[name]!, name);
    if (!around) continue;
    // The key names the function, at half the cost of redefining its `name`.
    const { [name]: value } = {
      [name](this: unknown, ...args: unknown[]): unknown {
        return around(method, this, args);
      },
    };
    // An inherited method must not become enumerable.
    if (Object.hasOwn(target, name)) methods[name] = value;
    else Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }
  return target;
}
