/** A load or an import that fails after it has stored rows says what it has kept. */
import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { words } from '../../../support/cli.ts';
import { ToolCli } from '../../../support/tool_cli.ts';

const MIB = 1 << 20;
const LINES = Array.from({ length: 20_000 }, (_, i) => `k${i},${i ** 3}\n`).join('');
const LOAD = 'load t - --columns HBASE_ROW_KEY,f:v --separator , --trim';

const countOf = (cli: ToolCli) => cli.withStore((db) => db.table('t').count());

test.each([
  ['a bad byte', Buffer.from(`${LINES}k,\xf6\n`, 'latin1'), 'UnreadableFileException: line 20001'],
  ['a cut gzip file', gzipSync(LINES).subarray(0, -5000), 'IoException: .* not a complete gzip'],
])('a load that meets %s', async (_, stdin, cause) => {
  const cli = new ToolCli();
  await cli.run(words('create t f'));
  const { status, stderr } = await cli.run(words(LOAD), { stdin, stdinChunkBytes: 4096 });
  const count = await countOf(cli);
  expect([status, count > 0]).toEqual([1, true]);
  expect(stderr).toMatch(new RegExp(`^${cause}.*keeps ${count} loaded line.*up to line ${count}`));
});

test('an import that meets a bad line, but none that is refused before its first write', async () => {
  const cli = new ToolCli();
  await cli.run(words('create t f'));
  await cli.run(words(LOAD), { stdin: LINES, stdinChunkBytes: 4096 });
  await cli.run(words('export t out --format jsonl'));
  const part = cli.env.fs.paths().find((path) => /out\/.*\.jsonl$/.test(path))!;
  await cli.writeFile(part, `${Buffer.from(await cli.env.fs.readFile(part)).toString()}{bad\n`);
  expect((await cli.run(words('import out --table t'))).stderr).not.toContain('incomplete');
  const { stderr } = await cli.run(words('import out --table t --skip-verify'));
  expect(stderr).toMatch(/20001.*The import is incomplete.* stay in t: /);
});

test.each([
  ['load', 'load t in.csv --batch 10', MIB],
  ['load', 'load t in.csv --batch 10', 64 * MIB],
  ['import', 'import out --batch 10', MIB],
])('a %s of SKIP_WAL rows on a full disk (%s, %i)', async (what, line, memstoreBytes) => {
  const cli = new ToolCli({ memstoreBytes });
  const { fs, random } = cli.env;
  const noise = () => Buffer.from(random.bytes(5000)).toString('hex');
  const lines = Array.from({ length: 600 }, (_, i) => `k${i},${noise()}\n`);
  await cli.writeFile('in.csv', `id,v\n${lines.join('')}`);
  await cli.run(words('load t in.csv --create --family f --data source'));
  await cli.run(words('export t out --data source'));
  await cli.run(words('create t DURABILITY=SKIP_WAL f'));
  fs.capacityBytes = fs.usedBytes + 3 * MIB;
  const { status, stdout, stderr } = await cli.run(words(line));
  expect({ status, stdout }).toEqual({ status: 1, stdout: '' });
  expect(stderr).toMatch(new RegExp(`are lost.*The ${what} is incomplete.* stay: `));
});
