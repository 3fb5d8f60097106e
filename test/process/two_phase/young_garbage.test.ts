/** One function literal that each attempt assigns to a property would fail this: see `shortLived`. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ROOT } from '../../support/pages.ts';

const PROGRAM = `
  import { getHeapSpaceStatistics } from 'node:v8';
  import { codecs, declareTable, open, orderedKey } from 'cellardb';
  const db = await open();
  const [key, fields] = [orderedKey('text', 'text'), { n: codecs.long, note: codecs.text }];
  const indexes = { byNote: { on: ['note'] } };
  const table = await declareTable(db, { name: 't', key, fields, indexes });
  const [a, b] = [['p', 'a'], ['p', 'b']];
  await table.batch([a, b].map((put) => ({ put, values: { n: 0n } })));
  const work = async (own) => {
    await own.put(a, { n: (await own.get(a)).n + 1n });
    await own.update(b, { n: 1n });
  };
  const oldBytes = () => getHeapSpaceStatistics().find((one) => one.space_name === 'old_space').space_used_size;
  async function promotedBytes(call) {
    for (let i = 0; i < 500; i++) await call();
    let sum = 0;
    for (let round = 0; round < 80; round++) {
      const before = oldBytes();
      for (let i = 0; i < 50; i++) await call();
      sum += Math.max(0, oldBytes() - before);
    }
    return Math.round(sum / 4000);
  }
  console.log(JSON.stringify({
    plain: await promotedBytes(() => work(table)),
    wide: await promotedBytes(() => db.transact((tx) => work(table.within(tx)))),
    prefix: await promotedBytes(() => table.transact({ prefix: ['p'] }, work)),
    commits: Number((await table.get(a)).n),
  }));
  await db.close();`;

test('an ended transaction leaves little more in the old generation than its calls alone', async () => {
  const args = ['--input-type=module', '-e', PROGRAM];
  // Without a test runner's variables, the library is that of a program.
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT, env: {} });
  const { plain, wide, prefix, commits } = JSON.parse(stdout);
  expect(commits).toBe(3 * 4500);
  expect(Math.max(wide, prefix), stdout).toBeLessThan(plain + 1000);
});
