/** What descriptors say of compactions: a family's word before its table's, before the server's. */
import { expect, test } from 'vitest';
import { compactionRulesOf } from '../../../../../src/core/engine/background/compaction_rules.ts';
import { simEnv } from '../../../../../src/io/index.ts';
import { parseTable } from '../../../../../src/base/model/index.ts';
import { COMPACTION_RULES } from '../../../../../src/storage/region/index.ts';
import { start } from '../../../../support/store.ts';

const MIN = 'hbase.hstore.compaction.min';
const RATIO = 'hbase.hstore.compaction.ratio';

test.each([
  ['nothing said', {}, {}, COMPACTION_RULES],
  ['the table', { [MIN]: '5' }, {}, { ...COMPACTION_RULES, filesMin: 5 }],
  [
    'the family over the table',
    { [MIN]: '5' },
    { [MIN]: '2' },
    { ...COMPACTION_RULES, filesMin: 2 },
  ],
  ['both', { [RATIO]: '0.5' }, { [MIN]: '4' }, { ...COMPACTION_RULES, ratio: 0.5, filesMin: 4 }],
  ['no number, too small', { [MIN]: 'many', [RATIO]: '-1' }, { [MIN]: '1' }, COMPACTION_RULES],
])('%s', (_what, tableWords, familyWords, want) => {
  const table = parseTable({
    name: 't',
    families: [{ name: 'f', CONFIGURATION: familyWords }],
    CONFIGURATION: tableWords,
  });
  expect(compactionRulesOf(table, 'f', COMPACTION_RULES)).toEqual(want);
});

test('a file of several flushes is left alone by a few small ones, however small it is', async () => {
  const env = simEnv({ seed: 5 });
  await env.drive(
    (async (): Promise<void> => {
      const connection = await start(env, { memstoreBytes: 1_048_576, autoCompact: false });
      const { admin } = connection;
      await admin.createTable({ name: 't', families: ['f'] });
      const flushed = async (row: string, valueBytes: number): Promise<void> => {
        await connection.table('t').put(row, { 'f:q': Buffer.alloc(valueBytes) });
        await admin.flush('t');
      };
      const sizes = async (): Promise<boolean[]> =>
        (await connection.files('t')).map(({ sizeBytes }) => sizeBytes > 1_000_000);
      for (let i = 0; i < 3; i++) await flushed(`large${i}`, 400_000);
      await admin.compact('t');
      expect(await sizes()).toEqual([true]);
      for (let i = 0; i < 3; i++) await flushed(`small${i}`, 100);
      await admin.compact('t');
      // The flush size is 0.4 MiB: above it the ratio of 1.2 counts.
      expect((await sizes()).sort()).toEqual([false, true]);
      await connection.close();
    })(),
  );
});
