/**
 * Finds the `OwnTable` through which a typed table makes its calls. That is a second `Table` over
 * the same backend, so a spy on the program's table does not see them.
 */
import { behindProxy } from '../io/index.ts';
import { IllegalArgumentException } from '../base/model/index.ts';
import { BackendTable, NO_BACKEND, PinnedTable, usesBeside } from '../base/calls/index.ts';
import type { OwnTable, UsesBeside } from '../base/calls/index.ts';

/** Returns the `OwnTable` of a connection's or a pin's table. */
export const toOwnTable = <T extends object>(table: T): OwnTable<T> =>
  (PinnedTable.own(table) as OwnTable<T> | null) ?? BackendTable.own(table);

/** Returns the connection's table as an `OwnTable`, also from behind a tracer. Throws what `db.table` throws. */
export const ownTable = <T extends object>(
  db: { table(name: string): T },
  name: string,
): OwnTable<T> => BackendTable.own(behindProxy(db.table(name)));

/** As `usesBeside`, for a call of the typed table over `table`. */
export const besideOf = ({ mistakes, name }: OwnTable): UsesBeside | null =>
  usesBeside(mistakes, name);

/**
 * Throws IllegalArgumentException unless the table has a backend. A declared table needs that to build
 * its indexes, and to read them at one point in time.
 */
export function requireBackend({ backend }: Pick<OwnTable, 'backend'>, operation: string): void {
  if (backend !== NO_BACKEND) return;
  throw new IllegalArgumentException(
    `${operation} needs Cellar's own table, or a Proxy of it, not a copy of its methods or a table of another release: pass the connection itself, and load one release of cellardb`,
  );
}
