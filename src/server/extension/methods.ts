/** Calls methods by name, from a fixed list. */
import { IllegalArgumentException, Mistakes } from '../../base/model/index.ts';
import { unknownMethodText } from '../../protocol/wire/extension/index.ts';

export const methodNames = (names: string): ReadonlySet<unknown> => new Set(names.split(/\s+/));

export const TABLE: ReadonlySet<unknown> = methodNames(`put get getMany exists delete count explain
  replace batch mutateRow mutateRows increment append checkAndMutate checkAndMutateAll fillIndex
  refreshIndex mutateRowsIf`);

/** Returns the method's result. Throws IllegalArgumentException if `allowed` does not list it. */
export function callMethod(
  object: object,
  allowed: ReadonlySet<unknown>,
  method: unknown,
  args: readonly unknown[],
): unknown {
  if (!allowed.has(method)) throw new IllegalArgumentException(unknownMethodText(method));
  // A name of its own makes earlier releases refuse the call, whose conditions they would ignore.
  const name = method === 'mutateRowsIf' ? 'mutateRows' : (method as string);
  const call = Reflect.get(object, name) as () => unknown;
  // The tables of a `Caller` report nothing anyway.
  if (allowed === TABLE) return Reflect.apply(call, object, args);
  return Mistakes.serving((): unknown => Reflect.apply(call, object, args));
}
