/** Builds the results of operations from a transaction's status. */
import type { AbortReason, TransactionAnswer, TransactionStatus } from '../../base/model/index.ts';
import type { LedgerRecord } from './ledger.ts';
import { statusOfRecord } from './txn.ts';

/** Returns whether the transaction ended because it had no cells. */
export const isEmpty = ({ state, reason }: TransactionStatus): boolean =>
  state === 'ABORTED' && reason === ('EMPTY' satisfies AbortReason);

/** Null for no record. */
export const statusOf = (record: LedgerRecord | null): TransactionStatus | null =>
  record === null ? null : statusOfRecord(record);

/** `already` says that an earlier call had done the operation. */
export function answerOf(status: TransactionStatus, already: boolean = false): TransactionAnswer {
  return { ...status, already, empty: isEmpty(status) };
}
