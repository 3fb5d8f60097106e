/**
 * The cell in which a record with `expiry: 'record'` has its deadline, because Apache HBase returns
 * no TTL to its clients. It is in the fields' family, and has Unix milliseconds or `never`. The names
 * of the non-empty maps follow, so that a writer also rewrites maps that were added after its
 * declaration. The separator is a slash, which no family's name can contain.
 *
 *     d::expiry = 1798761600000/cart
 */

/** On disk and in users' files. */
export const NEVER = 'never';

export const deadlineText = (deadlineMs: number, maps: Iterable<string> = []): string =>
  [deadlineMs === Infinity ? NEVER : deadlineMs, ...maps].join('/');

/** Parses a deadline cell. `deadlineMs` is null for text of another form. */
export function parseDeadline(text: string): { deadlineMs: number | null; maps: string[] } {
  const [time = '', ...maps] = text.split('/');
  if (time === NEVER) return { deadlineMs: Infinity, maps };
  return /^\d{1,16}$/.test(time)
    ? { deadlineMs: Number(time), maps }
    : { deadlineMs: null, maps: [] };
}
