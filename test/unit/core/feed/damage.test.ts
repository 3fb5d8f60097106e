/** A damaged record in the last WAL segment looks like the WAL's end. The feed must not take it so. */
import { expect, test } from 'vitest';
import { CorruptionException } from '../../../../src/io/index.ts';
import { TestMachine } from '../../../../src/testing/index.ts';

const COMMITS = 40;

test.each([
  { damaged: 20, follow: false },
  { damaged: 20, follow: true },
  { damaged: COMMITS - 1, follow: false },
])('the feed fails at damaged commit $damaged; follow: $follow', async ({ damaged, follow }) => {
  const machine = new TestMachine();
  const writer = await machine.open();
  await writer.admin.createTable({ name: 't', families: ['f'] });
  for (let i = 0; i < COMMITS; i++) {
    await writer.table('t').put(`r${i}`, { 'f:q': `${'x'.repeat(9000)}<${i}>` });
  }
  // The close flushes, so the next open does not read these records.
  await writer.close();
  const { fs } = machine.env;
  const segment = '/data/wal/0000000001.wal';
  const handle = await fs.open(segment, 'write');
  await handle.write(
    Buffer.from('?'),
    Buffer.from(await fs.readFile(segment)).indexOf(`<${damaged}>`),
  );
  await handle.close();

  await using db = await machine.open();
  expect(await db.table('t').count()).toBe(COMMITS);
  let commits = 0;
  const read = async (): Promise<void> => {
    for await (const { kind } of db.changes({ follow })) if (kind === 'commit') commits++;
  };
  await expect(read()).rejects.toThrow(CorruptionException);
  expect(commits).toBe(damaged);
});
