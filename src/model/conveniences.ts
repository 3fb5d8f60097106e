/** Options and methods that every kind of connection builds alike on its basic operations. */
import type { BatchOptions, CreateTableOptions, OperationOutcome } from './api.ts';
import { checkOptionNames } from './values.ts';

const CREATE_NAMES: ReadonlySet<string> = new Set(['ifNotExists']);
const BATCH_NAMES: ReadonlySet<string> = new Set(['throwOnError']);

/** Runs `create`. Throws what it throws, except TableExistsException under `ifNotExists`. */
export async function createWith(
  options: CreateTableOptions,
  create: () => Promise<void>,
): Promise<void> {
  checkOptionNames(options, CREATE_NAMES, 'createTable');
  const { ifNotExists } = options;
  try {
    await create();
  } catch (error) {
    const exists = (error as { code?: unknown } | null)?.code === 'TableExistsException';
    if (!exists || ifNotExists !== true) throw error;
  }
}

/** Runs `batch`. Under `throwOnError`, throws the error of the first operation that failed. */
export async function batchWith(
  options: BatchOptions,
  batch: () => Promise<OperationOutcome[]>,
): Promise<OperationOutcome[]> {
  checkOptionNames(options, BATCH_NAMES, 'batch');
  const { throwOnError } = options;
  const outcomes = await batch();
  const failed = throwOnError === true ? outcomes.find((one) => !one.ok) : undefined;
  if (failed !== undefined) throw failed.error;
  return outcomes;
}
