/** Finds the table and region of a call, for the log of slow requests. */
import { toStringBinary } from '../../cell/index.ts';
import { DoNotRetryIOException } from '../../model/index.ts';
import { Fields } from '../../wire/index.ts';

/**
 * Returns the region that a Get, Mutate, Scan or Multi request names (its last one), and its table.
 * Returns null for other methods, a scan that continues by its id, and a malformed message.
 */
export function regionOfCall(
  method: string,
  param: Uint8Array,
): { table: string; region: string } | null {
  if (!['Get', 'Mutate', 'Scan', 'Multi'].includes(method)) return null;
  try {
    const first = new Fields(param).message(1);
    const name = (method === 'Multi' ? first?.message(1) : first)?.bytes(2) ?? new Uint8Array(0);
    const region = toStringBinary(name);
    return region.includes(',') ? { table: region.slice(0, region.indexOf(',')), region } : null;
  } catch (error) {
    if (error instanceof DoNotRetryIOException) return null;
    throw error;
  }
}
