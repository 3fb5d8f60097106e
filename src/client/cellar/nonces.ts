/**
 * `retryWrites` on a Cellar server, which keeps the nonce of any mutation, also over a restart. Puts
 * need one too: a repeated batch must not apply a put again over the increment that followed it.
 */
import { isBytes } from '../../io/index.ts';
import type { Session } from '../rpc/session.ts';

type Members = Readonly<Record<string, unknown>>;

const isMembers = (value: unknown): value is Members =>
  typeof value === 'object' && value !== null && !Array.isArray(value) && !isBytes(value);

/**
 * Returns the arguments of a table's method with a nonce in each mutation that has none; null if the
 * call cannot be repeated. Malformed arguments are left for the server to refuse.
 */
export function addNonces(method: string, args: unknown[], session: Session): unknown[] | null {
  const marked = (options: unknown = {}): unknown =>
    isMembers(options) ? { ...options, nonce: options['nonce'] ?? session.takeNonce() } : options;
  const optionsKey = (mutation: Members): string => ('delete' in mutation ? 'spec' : 'options');
  const hasNonce = (mutation: unknown): boolean => {
    const options = isMembers(mutation) ? mutation[optionsKey(mutation)] : null;
    return isMembers(options) && options['nonce'] !== undefined;
  };
  // The first nonce of an atomic change stands for all its mutations.
  const atomic = (mutations: unknown): unknown =>
    Array.isArray(mutations) && !mutations.some(hasNonce) ? mutations.map(operation) : mutations;
  const action = (given: unknown): unknown =>
    Array.isArray(given) ? atomic(given) : operation(given);
  const operation = (one: unknown): unknown => {
    if (!isMembers(one) || 'get' in one) return one;
    if ('mutateRow' in one) return { ...one, mutations: atomic(one['mutations']) };
    if ('checkAndMutate' in one) return { ...one, action: action(one['action']) };
    return { ...one, [optionsKey(one)]: marked(one[optionsKey(one)]) };
  };
  const [first, second, third] = args;
  switch (method) {
    case 'put':
    case 'increment':
    case 'append':
      return [first, second, marked(third)];
    case 'delete':
      return [first, marked(second)];
    case 'mutateRow':
      return [first, atomic(second)];
    case 'mutateRows':
      return [atomic(first)];
    // A condition that did not hold wrote nothing, so its repeat is as good as a first try.
    case 'checkAndMutate':
      return [first, second, action(third)];
    case 'batch':
    case 'checkAndMutateAll':
      return Array.isArray(first) && !writesAfterReading(first) ? [first.map(operation)] : null;
    default:
      return null;
  }
}

const WRITES = ['put', 'delete', 'increment', 'append', 'mutateRow', 'checkAndMutate'] as const;

/** In a repeat of such a batch, a get or a condition would see the write that follows it. */
function writesAfterReading(operations: readonly unknown[]): boolean {
  const keyOf = (row: unknown): string | null =>
    typeof row === 'string' || isBytes(row) ? Buffer.from(row as string).toString('latin1') : null;
  const read = new Set<string | null>();
  for (const one of operations.filter(isMembers)) {
    if (read.size > 0 && WRITES.some((name) => name in one && read.has(keyOf(one[name]))))
      return true;
    if ('get' in one || 'checkAndMutate' in one)
      read.add(keyOf(one['get'] ?? one['checkAndMutate']));
  }
  return false;
}
