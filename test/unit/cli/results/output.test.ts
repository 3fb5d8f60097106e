/** What `get` and `scan` print: on a terminal, in each format, and by type. */
import { execFileSync } from 'node:child_process';
import { beforeAll, expect, test } from 'vitest';
import { parseAsOf } from '../../../../src/cli/options/arguments.ts';
import { CliHarness, words, type RunOptions } from '../../../support/cli.ts';

const harness = new CliHarness();
const run = (command: string, options?: RunOptions) => harness.run(words(command), options);
const printed = async (command: string, options?: RunOptions) =>
  (await run(command, options)).stdout;

beforeAll(async () => {
  const script = String.raw`
    t = create 't', 'f'
    t.put 'é', 'f:name', 'José, "Pepe"', 1700000000000
    t.put 'é', 'f:n', Bytes.toBytes(2 ** 60), 5
    t.put 'z', 'f:name', "a\e[2J\n\u202E\\x41", 5
    t.put 'z', 'f:n', Bytes.toBytes(-7), 5`;
  expect((await run('shell store', { stdin: script, variables: {} })).status).toBe(0);
});

test('a terminal gets text and times, a pipe bytes and numbers', async () => {
  const shown = 'timestamp=2023-11-14T22:13:20.000Z, value=José, "Pepe"';
  expect(await printed('get t é f:name', { isTerminal: true })).toContain(shown);
  expect(await printed('shell', { isTerminal: true, stdin: "scan 't'" })).toContain(shown);
  expect(await printed('get t é f:name')).toContain('1700000000000, value=Jos\\xC3\\xA9, "Pepe"');
  expect(await printed('get t é f:name --json', { isTerminal: true })).toContain('Jos\\\\xC3');
});

// Unicode's East Asian Width, and no column for a nonspacing mark.
test.each([
  ['コーヒー', 8],
  ['ＡＢｱ', 5],
  ['น้ำดี', 3],
  ['👨‍👩‍👧❤️', 4],
])('a table gives %s its %i columns', async (key, width) => {
  const cli = new CliHarness();
  await cli.run(['shell', '-e', "create 'w', 'f'", `put 'w', '${key}', 'f:q', 'v'`]);
  const { stdout } = await cli.run(words('scan w --format table'), { isTerminal: true });
  expect(stdout).toContain(`${'ROW'.padEnd(width)}  f:q\n${key}  v\n`);
});

test.each(['cells', 'table', 'csv', 'jsonl', 'value'])(
  'no control character reaches a terminal in format %s',
  async (format) => {
    const text = await printed(`scan t --format ${format}`, { isTerminal: true });
    expect(text).toContain('[2J');
    expect(text.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\u202e]/u);
  },
);

test.each([
  {
    command: 'scan t --format table --as f:n=long',
    want: String.raw`ROW  f:n                  f:name
z    -7                   a\x1B[2J\x0A\xE2\x80\xAE\x5Cx41
é    1152921504606846976  José, "Pepe"
2 row(s)
`,
  },
  {
    command: 'get t é f:name f:n --format csv --as f:n=hex',
    want: 'row,f:name,f:n\né,"José, ""Pepe""",1000000000000000\n',
  },
  {
    command: 'scan t --columns f:n --format jsonl --as f=long',
    want: '{"row":"z","f:n":-7}\n{"row":"é","f:n":"1152921504606846976"}\n',
  },
  {
    command: 'scan t --start é --batch 1 --format jsonl --as f:n=hex',
    want: '{"row":"é","f:n":"1000000000000000","f:name":"José, \\"Pepe\\""}\n',
  },
  { command: 'get t é f:name --format value', want: 'José, "Pepe"\n' },
  { command: 'get t none --format value', want: '' },
  { command: 'get t z f:n --format value --as f:n=long --as-of -0s', want: '-7\n' },
])('$command', async ({ command, want }) => {
  expect(await run(command)).toEqual({ status: 0, stdout: want, stderr: '' });
});

test.each([
  {
    command: 'scan t --as f:n=int',
    status: 1,
    want: /f:n of row z has 8 bytes, but type int has 4/,
  },
  { command: 'scan t --as f:n=lnog', status: 2, want: /did you mean long/ },
  { command: 'scan t --format csv --versions 2', status: 2, want: /one version of a column/ },
  { command: 'scan t --format csv --json', status: 2, want: /exclude each other/ },
  { command: 'scan t --as-of -5', status: 2, want: /a time ago such as -5m/ },
])('$command is refused', async ({ command, status, want }) => {
  expect(await run(command)).toMatchObject({ status, stderr: expect.stringMatching(want) });
});

test('a time ago counts back from now', () => {
  const before = Date.now();
  const ms = (parseAsOf('-1h30m') as Date).getTime() + 90 * 60_000;
  expect(ms).toBeGreaterThanOrEqual(before);
  expect(ms).toBeLessThanOrEqual(Date.now());
});

test('the help lists the commands in groups', async () => {
  const help = await printed('--help');
  expect(help).toMatch(/^Tables:\n {2}create [^]*^Rows:\n {2}put /m);
  // Commander gives this heading to a command that has no group.
  expect(help).not.toContain('Commands:');
});

test.each(['fork [DIR] <NEWDIR>', 'export <TABLE...> <OUT>', 'get <TABLE> <ROW> [COLUMN...]'])(
  'the list of commands has %s, as its own help does',
  async (term) => {
    const name = term.split(' ')[0]!;
    expect(await printed('--help')).toContain(`\n  ${term} `);
    expect(await printed(`${name} --help`)).toContain(term.replace(' ', ' [options] '));
  },
);

test.skipIf(process.platform === 'win32')(
  'bash completes commands, options and choices',
  async () => {
    const lines = [
      'sca',
      'namespace dr',
      '--data d scan t --rev',
      'scan t --format j',
      'scan --data c',
    ];
    const calls = lines.map(
      (line) =>
        `COMP_WORDS=(cellar ${line}); COMP_CWORD=${line.split(' ').length}; _cellar; echo "\${COMPREPLY[*]}"`,
    );
    const input = `${await printed('completion bash')}\n${calls.join('\n')}`;
    expect(execFileSync('bash', { input }).toString()).toBe('scan\ndrop\n--reversed\njsonl\n\n');
  },
);

test.each(['1.5', 'last 5', '2024-02-30', '2023-02-29T10:00:00Z', '2024-04-31 10:00'])(
  '--as-of %s is refused, not taken for another day',
  (text) => {
    expect(() => parseAsOf(text)).toThrow('is neither a TSO nor a time');
  },
);

test.each(['2024-02-29T01:00:00+01:00', 'Thu, 29 Feb 2024 00:00:00 GMT'])('--as-of %s', (text) => {
  expect(parseAsOf(text)).toEqual(new Date(Date.UTC(2024, 1, 29)));
});

test('a name in --as that matches no cell gets a warning', async () => {
  const missed = await run('scan t --format csv --as n=long,f:name=text');
  expect(missed.status).toBe(0);
  expect(missed.stderr).toMatch(/^warning: --as n matched no cell/);
  expect((await run('scan t --as f=hex,f:n=long')).stderr).toBe('');
  expect((await run('get t none --as f:n=long')).stderr).toBe('');
});
