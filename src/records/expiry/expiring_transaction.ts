/** The writes of a transaction to a table whose records expire as a whole. */
import { mapKeyOf } from '../../base/cell/index.ts';
import { overriding } from '../../io/index.ts';
import { DoNotRetryIOException } from '../../base/model/index.ts';
import type { Amounts, Bytes, GroupTransaction, IncrementOptions } from '../../base/model/index.ts';
import { toByteMutation, toReplacement, type CallerMutation } from '../../base/mutation/index.ts';
import { findsRecord, requireOperations, toSum } from '../../base/calls/index.ts';
import type { ExpiringWriter } from './expiring_table.ts';
import type { IsRecord } from './expiry_rule.ts';
import { WRITING_WHOLE, testOf } from './record_commits.ts';
import { needsRewrite, rewrite, toChange, type RecordChange } from './rewrite.ts';

/**
 * A cell's TTL counts from the commit, so a slow transaction would extend the record's life. If
 * `work` runs for longer than this after a write, the record is rewritten with the remaining time.
 */
const DELAY_MS_MAX = 50;

/** Returns a view of `tx` whose writes rewrite the whole record. Throws as `requireOperations` does. */
export function expiringTransaction(
  tx: GroupTransaction,
  { rule, indexes, presence }: ExpiringWriter,
): GroupTransaction {
  const operations = requireOperations(tx, WRITING_WHOLE);
  const { list, backend } = operations;
  const check = (
    mutations: CallerMutation[],
    renews: boolean,
    needs: IsRecord | null,
  ): RecordChange => {
    for (const mutation of mutations) backend.checkWrite(mutation);
    list.removals++;
    const change = toChange(rule, mutations, renews, needs);
    const [entries] = indexes.maintained;
    if (entries === undefined || change.ttlMs === null) return change;
    throw new DoNotRetryIOException(
      `On Apache HBase, a transaction cannot renew a record's entry in index ${entries.index.name}: set the deadline outside of one`,
    );
  };
  const apply = async (change: RecordChange): Promise<bigint[] | null> => {
    const { row } = change;
    const written = await rewrite(backend, rule, change);
    if (written === null) return null;
    const expires = written.mutations.some(({ ttlMs }) => ttlMs > 0);
    const lateMs = backend.nowMs() + DELAY_MS_MAX;
    list.atEnd(`${backend.name} ${mapKeyOf(row)}`, async () => {
      if (expires && backend.nowMs() > lateMs)
        await rewrite(backend, rule, { row, mutations: [], ttlMs: null, isRecord: null });
    });
    return written.sums.map(toSum);
  };
  const write = (mutation: CallerMutation, renews: boolean = true): void => {
    list.checkRunning();
    const change = check([mutation], renews, null);
    list.require(list.add(true, () => () => apply(change)));
  };
  return overriding(operations, {
    put: (row, values, options) => write(toByteMutation({ put: row, values, options })),
    replace: (row, values, options) => write(toReplacement(row, values, options)),
    delete(row, spec) {
      const mutation = toByteMutation({ delete: row, spec });
      if (needsRewrite(rule, mutation)) write(mutation, false);
      else tx.delete(row, spec);
    },
    increment: (row: Bytes, amounts: Amounts, options?: IncrementOptions) =>
      list.add(true, () => {
        const change = check([toByteMutation({ increment: row, amounts, options })], false, null);
        return () => apply(change);
      }) as Promise<never>,
    writeIfFound: ({ row, mutations, kind: { test, refusal }, decodeSums }) =>
      list.add(true, () => {
        const change = check(mutations.map(toByteMutation), false, testOf(presence));
        return async () => {
          const isAbsent =
            backend.checksOnlyColumns === true && !(await findsRecord(backend, change.row, test));
          const sums = isAbsent ? null : await apply(change);
          if (sums === null) throw refusal(typeof row === 'string' ? row : change.row);
          return decodeSums?.(sums);
        };
      }),
  });
}
