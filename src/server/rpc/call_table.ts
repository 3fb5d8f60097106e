/** Finds the table and region of a call, for the log of slow requests. */
import { toStringBinary } from '../../base/cell/index.ts';
import { DoNotRetryIOException } from '../../base/model/index.ts';
import { ProtoReader } from '../../protocol/hbase/index.ts';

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
    const first = lastField(param, 1);
    const name = lastField(method === 'Multi' ? lastField(first, 1) : first, 2);
    const region = toStringBinary(name);
    return region.includes(',') ? { table: region.slice(0, region.indexOf(',')), region } : null;
  } catch (error) {
    if (error instanceof DoNotRetryIOException) return null;
    throw error;
  }
}

/** Returns the field's last value, or no bytes. It keeps none of a batch's many other fields. */
function lastField(message: Uint8Array, field: number): Uint8Array {
  let value: Uint8Array = new Uint8Array(0);
  for (const reader = new ProtoReader(message); reader.next();) {
    if (reader.field === field) value = reader.bytes();
    else reader.skip();
  }
  return value;
}
