/** The coprocessors that a descriptor names. Cellar runs no Java, so it loads none of them. */
import { DoNotRetryIOException } from '../errors.ts';
import { otherTableKey } from './attributes.ts';
import type { TableSchema } from './schema.ts';

/** An endpoint acts only when it is called, and a call of one that the server lacks fails. */
const STOCK_ENDPOINT =
  /^org\.apache\.hadoop\.hbase\.[\w.]+\.(?:\w+Endpoint|AggregateImplementation|Export)$/;

/** Returns the table's coprocessors, each as `jar|class|priority|arguments` or a class alone. */
export function coprocessorsOf({ attributes, configuration }: TableSchema): string[] {
  return Object.entries({ ...configuration, ...attributes })
    .filter(([key]) => otherTableKey(key)?.startsWith('coprocessor') === true)
    .map(([, coprocessor]) => coprocessor);
}

/**
 * Throws DoNotRetryIOException if `next` names a coprocessor that `old` (null: a new table) lacks
 * and that is not one of HBase's own endpoints.
 */
export function refuseNewCoprocessors(old: TableSchema | null, next: TableSchema): void {
  const known = old === null ? [] : coprocessorsOf(old);
  for (const coprocessor of coprocessorsOf(next)) {
    const name = (coprocessor.split('|')[1] ?? coprocessor).trim();
    if (known.includes(coprocessor) || STOCK_ENDPOINT.test(name)) continue;
    throw new DoNotRetryIOException(
      `Table ${next.name} names the coprocessor ${name}, which Cellar cannot run. To go on without it, start the server with --accept-coprocessors (in open: acceptCoprocessors; in the Java kit's Configuration: cellar.accept.coprocessors=true)`,
    );
  }
}
