import { describe, expect, test } from 'vitest';
import {
  Evaluator,
  Float,
  IncompleteError,
  ShellSyntaxError,
} from '../../../../src/cli/shell/ruby/index.ts';
import { parseProgram as parseStatements } from '../../../../src/cli/shell/ruby/index.ts';

/** Returns the commands that a text calls, each with its arguments. */
async function calls(text: string): Promise<unknown[][]> {
  const called: unknown[][] = [];
  const evaluator = new Evaluator({
    command: async (name, args) => (called.push([name, ...args]), null),
    tableCommand: async () => null,
    isStopped: () => false,
    nowMs: () => 1_700_000_000_500,
  });
  await evaluator.run(evaluator.parse(text));
  return called;
}
const bytes = (...values: number[]): Uint8Array => Buffer.from(values);

describe('the language of the shell', () => {
  test.each([
    { text: 'list', want: ['list'] },
    { text: "  list 'a'  # all of them", want: ['list', 'a'] },
    { text: "put 't', 'r', 'f:q', 'v', 5", want: ['put', 't', 'r', 'f:q', 'v', 5] },
    { text: "put('t', 'r')", want: ['put', 't', 'r'] },
    { text: 'exit()', want: ['exit'] },
    { text: `x 'a\\'b\\\\c\\n'`, want: ['x', "a'b\\c\\n"] },
    { text: 'x "a\\n\\t\\"\\\\\\u00e9\\u{1F600}\\e"', want: ['x', 'a\n\t"\\é😀\x1b'] },
    { text: 'x "a\\x00\\xFFé\\x7"', want: ['x', bytes(0x61, 0, 0xff, 0xc3, 0xa9, 7)] },
    { text: "x '\\x00'", want: ['x', '\\x00'] },
    {
      text: 'x :sym, true, false, nil',
      want: ['x', 'sym', true, false, null],
    },
    {
      text: 'x -5, 1_000, 1.5, 9223372036854775807',
      want: ['x', -5, 1000, new Float(1.5), 9223372036854775807n],
    },
    { text: "x ['a', ['b'], []]", want: ['x', ['a', ['b'], []]] },
    { text: "x ['a', 'b',]", want: ['x', ['a', 'b']] },
    {
      text: "x {NAME => 'f', VERSIONS => 3}",
      want: [
        'x',
        new Map<string, unknown>([
          ['NAME', 'f'],
          ['VERSIONS', 3],
        ]),
      ],
    },
    {
      text: "x {NAME: 'f', 'a': 1, :b => 2}",
      want: [
        'x',
        new Map<string, unknown>([
          ['NAME', 'f'],
          ['a', 1],
          ['b', 2],
        ]),
      ],
    },
    {
      text: "x 't', NAME => 'f', TTL => 5",
      want: [
        'x',
        't',
        new Map<string, unknown>([
          ['NAME', 'f'],
          ['TTL', 5],
        ]),
      ],
    },
    { text: "x({A => {'b' => ['c']}})", want: ['x', new Map([['A', new Map([['b', ['c']]])]])] },
    { text: "x 't',\n  'u',\n  {A =>\n 1,\n}", want: ['x', 't', 'u', new Map([['A', 1]])] },
    { text: 'x \'it#s\', "a;b"', want: ['x', 'it#s', 'a;b'] },
    { text: 'x org.apache.X => A::B', want: ['x', new Map([['org.apache.X', 'A::B']])] },
    { text: "x ('a', 1)", want: ['x', 'a', 1] },
    { text: 'x (1 + 2) * 3, -2 ** 2', want: ['x', 9, -4] },
    { text: 'n = 3; n += 1; x n -1', want: ['x', 3] },
    { text: "T = 't'; x T", want: ['x', 't'] },
    { text: 'x Time.now.to_i * 1000', want: ['x', 1_700_000_000_000] },
    { text: "x [1, 2].map { |i| i.to_s.rjust(2, '0') }.join('-')", want: ['x', '01-02'] },
    { text: 'if 1 > 2\n y\nelsif nil || !false\n x\nelse\n z\nend', want: ['x'] },
    { text: 'i = 7; 2.times { |i| i }; x i', want: ['x', 7] },
    { text: "x 'a' \\\n , 'b'", want: ['x', 'a', 'b'] },
  ])('$text', async ({ text, want }) => {
    expect(await calls(text)).toEqual([want]);
  });

  test('statements', async () => {
    expect(await calls("a 'x'; b\n\nc 1 # d\n;;")).toEqual([['a', 'x'], ['b'], ['c', 1]]);
    expect(await calls(' # nothing\n')).toEqual([]);
  });

  test.each([
    { text: 'x UNKNOWN', want: /uninitialized constant UNKNOWN/ },
    { text: "x 'a' + 1", want: /'\+' of "a" with 1 is not supported/ },
    { text: "x 'a'.succ", want: /'succ' of "a" is not supported/ },
    { text: 'x Bytes.toBytes(2 ** 63)', want: /not a number of type long/ },
    { text: "x File.read('f')", want: /File.read is not supported/ },
    { text: "x '%e' % 1.5", want: /%e is not supported/ },
  ])('$text is an error, not another value', async ({ text, want }) => {
    await expect(calls(text)).rejects.toThrow(want);
  });

  test.each([
    "x 'a",
    'x "a\\',
    "x ['a'",
    "x ['a',",
    'x {A => 1',
    'x {A =>',
    "x 'a',",
    "x('a'",
    'x(',
    '3.times do |i|',
    'for i in 1..2\n x i',
    'x "#{1',
    "x 'a', B =>",
  ])('goes on after %s', (text) => {
    expect(() => parseStatements(text)).toThrow(IncompleteError);
  });

  test.each([
    { text: "x 1 'b'", want: /'b' where ',' or the end is expected at character 5/ },
    { text: "x 'a', , 'b'", want: /',' where a value is expected at character 8/ },
    { text: 'x ]', want: /']' where ',' or the end/ },
    { text: 'x 09', want: /09 has a digit that its base does not allow/ },
    { text: 'def f', want: /Ruby's 'def' is not supported/ },
    { text: "x {'a'}", want: /'a' where KEY => value is expected/ },
    { text: 'x "\\xZZ"', want: /invalid escape \\x at character 4/ },
    { text: 'x "\\u{FFFFFF}"', want: /is not a character/ },
    { text: 'x @', want: /'@' is not understood at character 3/ },
    { text: "x 'a', ;", want: /';|the end of the line/ },
  ])('refuses $text', ({ text, want }) => {
    const parse = (): unknown => parseStatements(text);
    expect(parse).toThrow(ShellSyntaxError);
    expect(parse).not.toThrow(IncompleteError);
    expect(parse).toThrow(want);
  });

  test('every prefix of a line is whole, incomplete or refused, nothing else', () => {
    const line = `create 't', {NAME => "f\\x00", V: [1, :a]}, S => ['g']`;
    for (let length = 0; length <= line.length; length++) {
      try {
        parseStatements(line.slice(0, length));
      } catch (error) {
        expect(error).toBeInstanceOf(ShellSyntaxError);
      }
    }
  });
});
