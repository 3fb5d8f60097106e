/** The encodings of a shell script, and the kinds of standard input that it comes from. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { CliHarness } from '../../support/cli.ts';
import { scratchFolder } from '../../support/processes.ts';

const CLI = new URL('../../../dist/cli/main.cjs', import.meta.url).pathname;
const dir = scratchFolder(afterAll);

const PUTS = "put 't', 'Möller', 'f:q', 'a'\r\nput 't', 'Müller', 'f:q', 'b'\r\n";
const BOTH = /^Möller,a\nMüller,b$/m;

test.each([
  ['UTF-16', Buffer.from(`\ufeff${PUTS}`, 'utf16le'), /^$/, BOTH],
  ['joined files', Buffer.from(PUTS.replaceAll('put', '\ufeffput')), /^$/, BOTH],
  ['Windows-1252', Buffer.from(PUTS, 'latin1'), /line 1 of the script is not UTF-8/, /^[^M]*$/],
])('a script in %s keeps its letters, or is refused', async (_, stdin, error, rows) => {
  const cli = new CliHarness();
  await cli.run(['create', 't', 'f']);
  expect((await cli.run(['shell'], { stdin })).stderr).toMatch(error);
  expect((await cli.run(['scan', 't', '--format', 'csv'])).stdout).toMatch(rows);
});

test('a file of split keys is read as text, without its blank lines', async () => {
  const cli = new CliHarness();
  await cli.writeFile('keys', 'é\r\n  \r\n\ufeffz\r\n');
  await cli.writeFile('latin', Buffer.from('é\n', 'latin1'));
  const create = (file: string) =>
    cli.run(['shell', '-ne', `create 't', 'f', SPLITS_FILE => '${file}'`, "get_splits 't'"]);
  expect((await create('latin')).stderr).toContain('line 1 of latin is not UTF-8');
  expect((await create('keys')).stdout).toContain('splits = 3\nz\n\\xC3\\xA9\n');
});

test('a file with a late bad byte runs no line', () => {
  const script = `create 't', 'f'\n${'# a comment\n'.repeat(50_000)}${PUTS}`;
  writeFileSync(join(dir, 'late.rb'), script, 'latin1');
  const line = '"$0" "$1" shell late < late.rb; echo "status $?"; "$0" "$1" shell late -e list';
  const ran = spawnSync('sh', ['-c', line, process.execPath, CLI], { cwd: dir, encoding: 'utf8' });
  expect(ran.stderr).toContain('line 50002 of the script is not UTF-8: save it as UTF-8');
  expect(ran.stdout).toMatch(/status 1[^]*\b0 row\(s\)/);
});

test('a line from a pipe runs before the next one is written', async () => {
  const child = spawn(process.execPath, [CLI, 'shell', join(dir, 'piped')]);
  child.stdin.write('list\n');
  await once(child.stdout, 'data');
  child.stdin.end();
  expect(await once(child, 'exit')).toEqual([0, null]);
});

test.each([
  ['UTF-8', (text: string) => Buffer.from(text.replace('?', '\xf6'), 'latin1')],
  ['UTF-16', (text: string) => Buffer.from(`\ufeff${text.replace('?', '\ud800')}`, 'utf16le')],
])('a pipe in %s runs exactly the lines before a bad one', async (_, encode) => {
  const puts = Array.from({ length: 60 }, (_, i) => `put 't', '${i === 49 ? '?' : i}', 'f:q', 1\n`);
  for (const stdinChunkBytes of [7, 500, 65_536]) {
    const cli = new CliHarness();
    await cli.run(['create', 't', 'f']);
    const ran = await cli.run(['shell'], { stdin: encode(puts.join('')), stdinChunkBytes });
    expect(ran.stderr).toContain('line 50 of the script');
    expect((await cli.run(['count', 't'])).stdout).toMatch(/^49\b/);
  }
});

test('an argument that is not UTF-8 is refused before any change', () => {
  const script = [
    'cellar() { "$0" "$CLI" "$@" --data args; echo "status $?"; }',
    'cellar create t f',
    "cellar put t 'Möller' f:q a",
    `cellar shell -e "put 't', 'Müller', 'f:q', 'b'"`,
    "cellar put t 'M\\xEF\\xBF\\xBDller' f:q c",
    'cellar scan t --format csv',
  ];
  const ran = spawnSync('sh', ['-c', 'eval "$(cat)"', process.execPath], {
    cwd: dir,
    env: { ...process.env, CLI },
    input: Buffer.from(script.join('\n'), 'latin1'),
  });
  expect(ran.stdout.toString()).toMatch(/status 2\nstatus 2\n[^]*q\nM\ufffdller,c\nstatus 0\n$/);
  expect(ran.stderr.toString()).toMatch(/^UsageError: argument 3 is not UTF-8.*\\xNN/);
});
