/**
 * HBase gives the writes of one call the same timestamp, so a delete would hide the puts after it. A
 * batch with such writes is therefore sent in rounds, each in a millisecond of its own.
 */
import { mapKeyOf } from '../../base/cell/index.ts';
import type { OperationOutcome } from '../../base/model/index.ts';
import { DeletedScope, MUTATE_DELETE } from '../../base/mutation/index.ts';
import type { Operation } from '../rpc/session.ts';
import type { Action } from './actions.ts';
import { TICK_MS, runWithReplaces } from './replace.ts';
import type { RowAccess } from './replace.ts';

/** Returns the indexes of each round's actions. The actions of a row keep their order. */
export function toRounds(actions: readonly Action[]): number[][] {
  const rounds: number[][] = [];
  const rows = new Map<string, { round: number; deleted: DeletedScope }>();
  for (const [i, { row, mutations }] of actions.entries()) {
    const deletes = mutations.some(({ type }) => type === MUTATE_DELETE);
    let state = rows.size === 0 ? undefined : rows.get(mapKeyOf(row));
    if (state === undefined && deletes)
      rows.set(mapKeyOf(row), (state = { round: 0, deleted: new DeletedScope() }));
    if (state !== undefined) {
      const { deleted } = state;
      if (mutations.some((one) => deleted.hidesAny(one))) {
        state.round++;
        state.deleted = new DeletedScope();
      }
      for (const one of mutations) state.deleted.add(one);
    }
    (rounds[state?.round ?? 0] ??= []).push(i);
  }
  return rounds;
}

/** Returns the outcome of each action. Throws as `runWithReplaces` does. */
export async function runRounds(
  op: Operation,
  access: RowAccess,
  actions: readonly Action[],
  rounds: readonly number[][],
): Promise<OperationOutcome[]> {
  const all = new Array<OperationOutcome>(actions.length);
  for (const round of rounds) {
    if (round !== rounds[0]) await op.sleep(TICK_MS);
    const outcomes = await runWithReplaces(
      access,
      round.map((i) => actions[i]!),
    );
    for (const [at, i] of round.entries()) all[i] = outcomes[at]!;
  }
  return all;
}
