/**
 * Values that JSON lacks, as tagged objects. Backups, the state of a push or pull, and tasks are
 * stored and sent in this form.
 *
 *     {"$n":"digits"}           a 64-bit number
 *     {"$x":"hex"}              bytes
 *     {"$t":milliseconds}       a time
 *     {"$o":[[key,value],…]}    an object with a key of its own that begins with $
 */
import { isBytes, isDate } from '../../io/index.ts';

/** 64-bit numbers, bytes and times as objects that JSON knows. */
export function plainOf(value: unknown): unknown {
  if (typeof value === 'bigint') return { $n: value.toString() };
  if (isDate(value)) return { $t: value.getTime() };
  if (isBytes(value)) return { $x: Buffer.from(value).toString('hex') };
  if (Array.isArray(value)) return value.map(plainOf);
  if (typeof value !== 'object' || value === null) return value;
  const entries = Object.entries(value).map(([key, member]) => [key, plainOf(member)]);
  const isMistakable = entries.some(([key]) => String(key).startsWith('$'));
  return isMistakable ? { $o: entries } : (Object.fromEntries(entries) as object);
}

/** The reverse of `plainOf`. */
export function richOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(richOf);
  if (typeof value !== 'object' || value === null) return value;
  const { $n, $x, $t, $o } = value as Readonly<Record<string, unknown>>;
  if (typeof $n === 'string' && /^-?\d+$/.test($n)) return BigInt($n);
  if (typeof $x === 'string') return new Uint8Array(Buffer.from($x, 'hex'));
  if (typeof $t === 'number') return new Date($t);
  const entries = Array.isArray($o) ? ($o as readonly [string, unknown][]) : Object.entries(value);
  return Object.fromEntries(entries.map(([key, member]) => [key, richOf(member)] as const));
}
