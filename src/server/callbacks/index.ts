/**
 * Runs a test's own filters and comparators in the JVM of the Java kit that started the server.
 *
 * A filter with an unknown class anywhere in it goes to the JVM whole, so the lists and wrappers
 * around that class are HBase's own. Filters are synchronous, so the server blocks during each
 * call. The kit enforces the time limit, because only it can tell a hang from a breakpoint. Its
 * side is the package `io.cellardb.testing.callbacks`.
 */
import type { UserClasses } from '../../protocol/hbase/index.ts';
import { JavaFilter } from './java_filter.ts';
import { COMPARE, Jvm, OPEN_COMPARATOR } from './jvm.ts';

export { REPLY_PREFIX } from './jvm.ts';

/** Returns the classes of the JVM that `exchange` reaches: it sends a line and returns the reply. */
export function classesOfJvm(exchange: (line: string) => string): UserClasses {
  const jvm = new Jvm(exchange);
  return {
    filter(message, isScan) {
      // A scanner may make its filter after the request's buffer has been reused.
      const copy = Uint8Array.from(message);
      return ({ reversed }) => new JavaFilter(jvm, copy, { reversed, isScan });
    },
    comparator(message) {
      const comparator = {
        compare: (buf: Uint8Array, at: number, length: number): number =>
          jvm.call(COMPARE, id, buf.subarray(at, at + length)).readInt8(),
      };
      const id: number = jvm.newId(comparator);
      return { comparator, isEmpty: jvm.call(OPEN_COMPARATOR, id, message)[0] === 1 };
    },
  };
}
