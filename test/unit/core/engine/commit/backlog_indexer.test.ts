/** Backlogs of memstores are bounded, and worked off where the event loop has turns. */
import { expect, test } from 'vitest';
import {
  BACKLOG_ROWS_MAX,
  BacklogIndexer,
} from '../../../../../src/core/engine/commit/backlog_indexer.ts';
import { seeded } from '../../../../../src/io/index.ts';
import { Memstore } from '../../../../../src/storage/region/index.ts';
import { encode } from '../../../../support/memstore_model.ts';

const NOTHING = Buffer.alloc(0);

function rig(count: number): {
  readonly indexer: BacklogIndexer;
  readonly memstores: Memstore[];
  write(at: number): void;
  waiting(): number;
  turns(): void;
} {
  const tasks: (() => void)[] = [];
  const indexer = new BacklogIndexer({ soon: (task) => void tasks.push(task) });
  const memstores = Array.from({ length: count }, () => new Memstore());
  const key = { qualifier: NOTHING, timestamp: 1n, type: 4, write: 0n };
  let write = 0;
  return {
    indexer,
    memstores,
    write: (at) => {
      const row = Buffer.from(`r${++write}`);
      const cell = encode({ ...key, row, value: NOTHING, tags: NOTHING });
      if (memstores[at]!.append(cell, 0, cell.length, 0, write)) indexer.appended(memstores[at]!);
      indexer.committed();
    },
    waiting: () => memstores.reduce((sum, { backlogRows }) => sum + backlogRows, 0),
    turns: () => {
      while (tasks.length > 0) tasks.shift()!();
    },
  };
}

test.each([1, 40])(
  'writers of %i memstores that leave no turn keep the bound; then all is done',
  (count) => {
    const at = rig(count);
    const random = seeded(count);
    let most = 0;
    for (let i = 0; i < 3 * BACKLOG_ROWS_MAX; i++) {
      at.write(random.int(count));
      if (count > 1 && i % 500 === 0) at.memstores[random.int(count)]!.cursor().seekToFirst();
      most = Math.max(most, at.waiting());
    }
    expect(most).toBeLessThanOrEqual(BACKLOG_ROWS_MAX);
    at.turns();
    expect(at.waiting()).toBe(0);
  },
);

test('a few rows wait for a reader, or until memstores are freed', () => {
  const at = rig(2);
  at.write(0);
  at.write(1);
  at.turns();
  expect(at.waiting()).toBe(2);
  at.indexer.released();
  at.turns();
  expect(at.waiting()).toBe(0);
});
