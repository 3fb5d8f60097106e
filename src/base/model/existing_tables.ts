import { TableNotFoundException } from './errors.ts';

/**
 * Calls `visit` for each table in turn, and returns the results. It leaves out tables that do not
 * exist, because another client may drop a table after it was listed. Other errors are rethrown.
 */
export async function mapExistingTables<T>(
  names: Iterable<string>,
  visit: (name: string) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (const name of names) {
    try {
      results.push(await visit(name));
    } catch (error) {
      if (!(error instanceof TableNotFoundException)) throw error;
    }
  }
  return results;
}
