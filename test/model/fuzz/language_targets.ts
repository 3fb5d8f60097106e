/** Fuzz targets for filters, regular expressions and the shell. */
import type { CliIo } from '../../../src/cli/runtime/context.ts';
import { Printer } from '../../../src/cli/runtime/output.ts';
import { SHELL_COMMANDS } from '../../../src/cli/shell/interpreter.ts';
import {
  Evaluator,
  NameError,
  ShellSyntaxError,
  inspect,
} from '../../../src/cli/shell/ruby/index.ts';
import type { ShellValue } from '../../../src/cli/shell/ruby/index.ts';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import {
  describeFilter,
  filterFromJson,
  filterToJson,
  parseFilter,
} from '../../../src/base/filter/index.ts';
import { compileRegex } from '../../../src/base/filter/regex/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';
import { ProtoReader, readFilter } from '../../../src/protocol/hbase/index.ts';
import { NOW_MS, createTable, goldenFiles, unlessRefused, type FuzzTarget } from './target.ts';

const FILTER_TEXTS = [
  "(PrefixFilter('r') AND QualifierFilter(>=, 'binary:a')) OR SKIP ValueFilter(!=, 'substring:e')",
  "WHILE SingleColumnValueFilter('f', 'a', =, 'regexstring:n.*', true, false)",
  "ColumnRangeFilter('a', true, 'n', false) AND TimestampsFilter(5, 6) AND PageFilter(2)",
  "DependentColumnFilter('f', 'a', true) OR MultipleColumnPrefixFilter('a', 'b')",
  'ColumnPaginationFilter(2, 1) AND KeyOnlyFilter() AND FirstKeyOnlyFilter()',
];
const FILTER_FORMS = [
  (bytes: Buffer) => parseFilter(bytes.toString()),
  (bytes: Buffer) => filterFromJson(bytes.toString()),
  (bytes: Buffer) => readFilter(new ProtoReader(bytes), 0),
];
let filtered: StoreConnection | null = null;

/** The first byte of an input chooses the form: the filter language, JSON or protobuf. */
export const filter: FuzzTarget = {
  async seeds() {
    const recorded = String(goldenFiles('wire', 'filters.tsv')[0]).match(/(?<=\t)[0-9a-f]{40,}/g)!;
    return [
      ...FILTER_TEXTS.map((text) => Buffer.from(`\0${text}`)),
      ...FILTER_TEXTS.map((text) => Buffer.from(`\x01${filterToJson(parseFilter(text))}`)),
      ...recorded.map((hex) => Buffer.from(`02${hex}`, 'hex')),
    ];
  },
  async run(input) {
    if (filtered === null) await createTable((filtered = await new TestMachine().open()));
    const table = filtered.table('fx');
    await unlessRefused(async () => {
      const spec = FILTER_FORMS[(input[0] ?? 0) % FILTER_FORMS.length]!(input.subarray(1));
      await table.scan({ filter: spec, versions: 3 }).toArray();
      await table.scan({ filter: spec, reversed: true }).toArray();
      describeFilter(spec);
    });
  },
  async close() {
    await filtered?.close();
    filtered = null;
  },
};

const REGEX_SEEDS = [
  String.raw`^(?<a>[a-z&&[^b]]+?)\k<a>|\d{2,5}$`,
  String.raw`(?i)(?=ab)(?<!c)\p{Lu}\x41\u0042\0101\Q.*\E[\w-]++`,
  String.raw`(?>a|ab)*\b\R\h(?x: a # comment` + '\n)\\1\\Z',
];

/** An input is a byte of flags, the pattern, a zero byte and the text to search. */
export const regex: FuzzTarget = {
  seeds: async () => REGEX_SEEDS.map((pattern) => Buffer.from(` ${pattern}\0abab 123 AB\n`)),
  async run(input) {
    const [pattern, text = ''] = input.subarray(1).toString().split('\0');
    const points = Uint32Array.from(text, (character) => character.codePointAt(0)!);
    await unlessRefused(() => compileRegex(pattern!, input[0] ?? 0).find(points, points.length));
  },
};

const SHELL_SEEDS = [
  'x = [1, 2.5, "a#{1 + 2}\\x00", {A => nil}]; x.each { |v| put "fx", "r", "f:a", v.to_s }',
  'for i in 1..3 do put "fx", "r%03d" % i, "f:a", Bytes.toBytes(i * 2) if i != 2 end',
  "t = get_table 'fx'; 2.times { |i| t.incr 'a', 'f:n', -i }; ('a'..'c').map { |s| s.upcase }",
];
/** A script may loop for as long as it likes, so it is stopped after this many statements. */
const STATEMENTS_MAX = 200;
let shellStore: { machine: TestMachine; store: StoreConnection; inputs: number } | null = null;

async function runScript(text: string, machine: TestMachine, store: StoreConnection) {
  const output = { write: async () => undefined };
  const io = { env: machine.env, stdout: output, stderr: output } as unknown as CliIo;
  const printer = new Printer(output, false);
  const session = { io, store, printer, isStopped: false, isDone: false };
  const command = async (name: string, args: readonly ShellValue[]): Promise<ShellValue> => {
    const found = SHELL_COMMANDS.find((known) => known.name === name);
    if (found === undefined || name === 'sleep') throw new NameError(name);
    return (await found.run(session, args)) ?? null;
  };
  let statements = 0;
  const evaluator = new Evaluator({
    command,
    tableCommand: (table, name, args) => command(name, [table, ...args]),
    isStopped: () => statements++ > STATEMENTS_MAX,
    nowMs: () => NOW_MS,
  });
  inspect(await evaluator.run(evaluator.parse(text)));
}

/** The shell raises TypeError and RangeError as Ruby does. The messages of V8's own are bugs. */
function isRubyError(error: unknown): boolean {
  if (error instanceof ShellSyntaxError || error instanceof NameError) return true;
  if (!(error instanceof TypeError || error instanceof RangeError)) return false;
  return !/^Cannot |is not (a function|iterable)|call stack|^The .* argument/.test(error.message);
}

/** An input is a script. It runs on a simulated disk. */
export const shell: FuzzTarget = {
  seeds: async () =>
    [...SHELL_SEEDS, ...SHELL_COMMANDS.map(({ usage }) => usage.replaceAll("'t'", "'fx'"))].map(
      (text) => Buffer.from(text),
    ),
  async run(input) {
    if (shellStore?.inputs === 200) await shell.close!();
    if (shellStore === null) {
      const machine = new TestMachine({ now: NOW_MS });
      shellStore = { machine, store: await machine.open(), inputs: 0 };
      await createTable(shellStore.store);
    }
    shellStore.inputs++;
    const { machine, store } = shellStore;
    try {
      await unlessRefused(() => runScript(input.toString(), machine, store));
    } catch (error) {
      if (!isRubyError(error)) throw error;
    }
  },
  async close() {
    await shellStore?.store.close();
    shellStore = null;
  },
};
