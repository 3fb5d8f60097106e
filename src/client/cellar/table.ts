/** A table on a Cellar server. Each method is the embedded table's, run there. */
import { isBytes, toError } from '../../io/index.ts';
import type { HiddenPut, PutOptions, ReadOptions, Table } from '../../model/index.ts';
import { batchWith } from '../../model/conveniences.ts';
import type { Invoker } from './invoker.ts';
import { addNonces } from './nonces.ts';
import { scanRemotely, sendableRead } from './reads.ts';
import { transactRemotely } from './transact.ts';

/** Every method of `Table` but the synchronous one. */
export type ServerTable = Omit<Table, 'getSync'>;
export type ServerSnapshotTable = Pick<
  ServerTable,
  'name' | 'get' | 'getMany' | 'exists' | 'scan' | 'count' | 'explain'
>;

/** Returns the reads of a table; `adapt` can add to their options or refuse them. */
export function serverReads(
  invoker: Invoker,
  name: string,
  adapt: <T extends ReadOptions>(options: T | undefined) => T | undefined = (options) => options,
): ServerSnapshotTable {
  const target = ['table', name] as const;
  const sent = (options: ReadOptions | undefined): unknown => sendableRead(adapt(options));
  return {
    name,
    get: (row, options) => {
      try {
        return invoker.read(target, 'get', row, sent(options));
      } catch (error) {
        return Promise.reject(toError(error));
      }
    },
    getMany: async (rows, options) => invoker.read(target, 'getMany', rows, sent(options)),
    exists: async (row, options) => invoker.read(target, 'exists', row, sent(options)),
    count: async (options) => invoker.read(target, 'count', sent(options)),
    scan: (options) => scanRemotely(invoker, name, adapt(options)),
    explain: async (read) =>
      invoker.read(
        target,
        'explain',
        'scan' in read
          ? { ...read, scan: sent(read.scan) }
          : { ...read, options: sent(read.options) },
      ),
  };
}

export function serverTable(invoker: Invoker, name: string): ServerTable {
  const target = ['table', name] as const;
  const withNonces = (method: string, args: unknown[]): unknown[] | null =>
    invoker.repeatsWrites ? addNonces(method, args, invoker.session) : null;
  const send = <T>(method: string, ...args: unknown[]): Promise<T> => {
    const marked = withNonces(method, args);
    if (marked === null) return invoker.write(target, method, ...args);
    return invoker.writeWithNonces(target, method, ...marked);
  };
  /** Calls a write whose arguments may hold `onHidden` callbacks or filters. */
  const write = async <T>(method: string, ...args: unknown[]): Promise<T> => {
    const listeners: Listener[] = [];
    const sent = args.map((argument) => sendable(argument, listeners));
    if (listeners.length === 0) return send(method, ...sent);
    const marked = withNonces(method, sent);
    const [value, hidden] = await invoker[marked === null ? 'write' : 'writeWithNonces']<
      [T, [number, HiddenPut][]]
    >(['session'], 'reporting', name, method, marked ?? sent);
    for (const [index, put] of hidden) listeners[index]!(put);
    return value;
  };
  return {
    ...serverReads(invoker, name),
    put: (row, values, options) =>
      options?.onHidden === undefined
        ? send('put', row, values, options)
        : write<[{ ok: boolean; tso: bigint; error: Error }]>('batch', [
            { put: row, values, options },
          ]).then(([outcome]) => (outcome.ok ? outcome.tso : Promise.reject(outcome.error))),
    delete: (...args) => send('delete', ...args),
    increment: (...args) => send('increment', ...args),
    append: (...args) => send('append', ...args),
    batch: (operations, options = {}) => batchWith(options, () => write('batch', operations)),
    mutateRow: (...args) => write('mutateRow', ...args),
    mutateRows: (mutations) => write('mutateRows', mutations),
    checkAndMutate: (...args) => write('checkAndMutate', ...args),
    checkAndMutateAll: (checks) => write('checkAndMutateAll', checks),
    transact: (region, work, options) =>
      transactRemotely(invoker, [name, region, options], work, (attempt) => attempt.view(null)),
  };
}

type Listener = NonNullable<PutOptions['onHidden']>;

/** The members through which operations, conditions and their options nest. */
const NESTING = ['options', 'mutations', 'action', 'condition'] as const;

/** Replaces each `onHidden` by its index in `listeners`, and refuses filters that are code. */
function sendable(value: unknown, listeners: Listener[]): unknown {
  if (Array.isArray(value)) return value.map((item) => sendable(item, listeners));
  if (typeof value !== 'object' || value === null || isBytes(value)) return value;
  let part = value as Readonly<Record<string, unknown>>;
  sendableRead(part);
  const { onHidden } = part;
  if (typeof onHidden === 'function') {
    part = { ...part, onHidden: { listener: listeners.push(onHidden as Listener) - 1 } };
  }
  for (const member of NESTING) {
    if (part[member] !== undefined) part = { ...part, [member]: sendable(part[member], listeners) };
  }
  return part;
}
