/** Transactions that begin together, and so form groups on a secondary. */
import assert from 'node:assert/strict';
import { DUPLICATE, NOT_FOUND, send, type Program } from './program.ts';
import { expire, write } from './program_steps.ts';

/**
 * Each reads a record, and writes one. In the order of their TSOs, each must have found its record
 * if the earlier ones have left it. One that is refused has no TSO, and must leave nothing.
 */
export async function together(p: Program) {
  // No transaction is local in a row that leads the clock, and the clock stands still between leaps.
  await expire(p);
  await write(p);
  const [{ table, shape }] = p.handles;
  const calls = Array.from({ length: 8 }, async () => {
    const [{ row }, operation] = [p.operation(shape), p.operation(shape)];
    const work = async (tx) => {
      const isFound = (await table.within(tx).get(row, { select: [] })) !== null;
      await send(table.within(tx), operation);
      return isFound;
    };
    try {
      return [{ row, operation, ...(await p.db.transact(work)) }];
    } catch (error) {
      assert.ok([DUPLICATE, NOT_FOUND].includes(error.code), error);
      return [];
    }
  });
  const commits = (await Promise.all(calls)).flat().sort((a, b) => Number(a.tso - b.tso));
  for (const { row, operation, value } of commits) {
    const isRecord = p.model.records(shape).some((one) => one.row === row);
    assert.deepEqual([value, p.expect(operation)], [isRecord, null]);
  }
}
