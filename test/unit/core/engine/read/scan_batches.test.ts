import { expect, test } from 'vitest';
import { openEngine } from '../../../../../src/core/engine/index.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';

test.each([false, true])(
  'batches are full across regions, and end at the limit; reversed: %s',
  async (reversed) => {
    const connection = await openEngine('/data', { env: memoryEnv() });
    await connection.admin.createTable({
      name: 't',
      families: ['f'],
      SPLITS: ['b', 'd', 'dd', 'e', 'i'],
    });
    const table = connection.table('t');
    const rows = 'a b c d e f g h i j'.split(' ');
    for (const row of rows) await table.put(row, { 'f:q': row });
    if (reversed) rows.reverse();
    for (let limit = 1; limit <= 11; limit++) {
      const scanner = table.scan({ limit, reversed });
      for (let at = 0; at <= 12; at += 4) {
        const batch = await scanner.nextBatch(4);
        expect(batch.map((result) => result.rowText)).toEqual(
          rows.slice(0, limit).slice(at, at + 4),
        );
      }
    }
    await connection.close();
  },
);
