/** The options of `changes`, and the selection of rows by their prefix. */
import { equalBytes } from '../cell/index.ts';
import type { Change, ChangeCell, ChangesOptions } from '../model/change.ts';
import { IllegalArgumentException, shown, toArgumentBytes } from '../model/index.ts';
import { refuseUnsetPrefix } from './reads.ts';

const PASSED_ON = ['from', 'to', 'tables', 'follow', 'signal', 'heartbeatMs'] as const;
export const CHANGES_OPTIONS: readonly string[] = [...PASSED_ON, 'table', 'prefix'];

/**
 * Returns a copy of the known options, with `table` among `tables`. Throws
 * IllegalArgumentException for a wrong prefix or position.
 */
export function toChanges(given: ChangesOptions): ChangesOptions {
  refuseUnsetPrefix(given);
  for (const name of ['from', 'to'] as const) {
    const tso: unknown = given[name];
    if (tso === undefined || typeof tso === 'bigint') continue;
    throw new IllegalArgumentException(
      `The option ${name} of changes must be a TSO (bigint), not ${shown(tso)}: convert a saved one with BigInt(text)`,
    );
  }
  const { table = null, tables, prefix = null } = given;
  const passed = PASSED_ON.filter((name) => given[name] !== undefined);
  return {
    ...Object.fromEntries(passed.map((name) => [name, given[name]])),
    ...(table === null ? {} : { tables: [table, ...(tables ?? [])] }),
    ...(prefix === null
      ? {}
      : { prefix: Buffer.from(toArgumentBytes(prefix, 'The prefix of changes')) }),
  };
}

/**
 * Returns a function that takes a feed's changes in order, and returns each with only the rows of
 * the prefix, or null if nothing is left of it.
 */
export function selectRows({ prefix = '' }: ChangesOptions): (change: Change) => Change | null {
  const bytes = toArgumentBytes(prefix, 'The prefix of changes');
  const isWanted = ({ row }: ChangeCell): boolean =>
    equalBytes(row.subarray(0, bytes.length), bytes);
  let begunTso: bigint | null = null;
  return (change) => {
    if (bytes.length === 0 || change.kind !== 'commit') return change;
    const cells = change.cells.filter(isWanted);
    // If the consumer has received a piece of this commit, it needs the last one, even an empty
    // one.
    if (cells.length === 0 && !(change.isLast && begunTso === change.tso)) return null;
    begunTso = change.tso;
    return { ...change, cells, before: change.before?.filter(isWanted) ?? null };
  };
}
