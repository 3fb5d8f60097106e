/** Runs a table call of very many rows in parts, and serves other clients between them. */
import { nextTurn } from '../../io/index.ts';
import type { Timers } from '../../io/index.ts';
import { batchWith } from '../../model/conveniences.ts';
import { DoNotRetryIOException } from '../../model/index.ts';
import type {
  BatchOptions,
  Bytes,
  Operation,
  OperationOutcome,
  ReadOptions,
  Result,
  Table,
} from '../../model/index.ts';
import { ACTIONS_PER_TURN } from '../rpc/turns.ts';
import { TABLE, callMethod } from './methods.ts';

/** Bytes of the rows that one `getMany` returns. */
export const GET_MANY_BYTES_MAX: number = 1024 * 1024 * 1024;
/** Gets under way at a time: their size is known only when they are done. */
export const GETS_PER_PART = 256;

/** Returns the result of the table's method. Throws as that does, and as `callMethod` does. */
export function callTable(
  table: Table,
  method: unknown,
  args: readonly unknown[],
  timers: Timers,
): unknown {
  const [items, options] = args;
  const count = Array.isArray(items) ? items.length : 0;
  if (method === 'batch' && count > ACTIONS_PER_TURN) {
    const run = (): Promise<OperationOutcome[]> => runBatch(table, items as Operation[], timers);
    return options === undefined ? run() : batchWith(options as BatchOptions, run);
  }
  if (method === 'getMany' && count > GETS_PER_PART) {
    return getMany(table, items as Bytes[], options as ReadOptions | undefined, timers);
  }
  return callMethod(table, TABLE, method, args);
}

async function runBatch(
  table: Table,
  operations: readonly Operation[],
  timers: Timers,
): Promise<OperationOutcome[]> {
  const outcomes: OperationOutcome[] = [];
  for (let at = 0; at < operations.length; at += ACTIONS_PER_TURN) {
    if (at > 0) await nextTurn(timers);
    outcomes.push(...(await table.batch(operations.slice(at, at + ACTIONS_PER_TURN))));
  }
  return outcomes;
}

async function getMany(
  table: Table,
  rows: readonly Bytes[],
  options: ReadOptions | undefined,
  timers: Timers,
): Promise<(Result | null)[]> {
  const results: (Result | null)[] = [];
  let bytes = 0;
  for (let at = 0; at < rows.length; at += GETS_PER_PART) {
    if (at > 0) await nextTurn(timers);
    for (const result of await table.getMany(rows.slice(at, at + GETS_PER_PART), options)) {
      bytes += result?.packed.length ?? 0;
      results.push(result);
    }
    if (bytes <= GET_MANY_BYTES_MAX) continue;
    throw new DoNotRetryIOException(
      `getMany of table ${table.name} returns more than ${GET_MANY_BYTES_MAX} bytes: ask for fewer rows, or scan`,
    );
  }
  return results;
}
