/** Wraps the methods that a database and its sublevels inherit from separate classes. */

export type Method<Self> = (this: Self, ...args: unknown[]) => unknown;

/** Replaces a method, own or inherited, with what `wrap` makes of it. */
export function wrapMethod<Self>(
  prototype: object,
  name: string,
  wrap: (method: Method<Self>) => Method<Self>,
): void {
  const value = wrap(Reflect.get(prototype, name) as Method<Self>);
  Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
}
