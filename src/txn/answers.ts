/** From how a transaction stands to what a verb answers. */
import type { AbortReason, TransactionAnswer, TransactionStatus } from '../model/index.ts';
import type { LedgerRecord } from './ledger.ts';
import { statusOfRecord } from './txn.ts';

/** It ended because it held nothing. */
export const isEmpty = ({ state, reason }: TransactionStatus): boolean =>
  state === 'ABORTED' && reason === ('EMPTY' satisfies AbortReason);

/** Null for no record. */
export const statusOf = (record: LedgerRecord | null): TransactionStatus | null =>
  record === null ? null : statusOfRecord(record);

/** `already`: the verb had been done before. */
export function answerOf(status: TransactionStatus, already: boolean = false): TransactionAnswer {
  return { ...status, already, empty: isEmpty(status) };
}
