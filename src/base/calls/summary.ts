/** What `console.log` shows of a connection or a table, in place of its methods and its engine. */
import { shortLived } from '../../io/index.ts';

const INSPECT = Symbol.for('nodejs.util.inspect.custom');

type Inspect = (value: unknown, options: object) => string;

/** Makes an object, or the instances of a prototype, print as `title { facts }`. Returns `target`. */
export function withSummary<T extends object>(
  target: T,
  title: string,
  facts: (self: T) => object,
): T {
  (target as Record<symbol, unknown>)[INSPECT] = shortLived(function (
    this: T,
    _: number,
    options: object,
    inspect: Inspect,
  ): string {
    return `${title} ${inspect(facts(this), options)}`;
  });
  return target;
}
