/** Runs lines of the shell: evaluates them, times their commands and prints their errors. */
import { errorText, toJson } from '../runtime/output.ts';
import { closest, isOnHBase } from '../../base/model/index.ts';
import { DDL_COMMANDS } from './ddl_commands.ts';
import { FILE_COMMANDS } from './file_commands.ts';
import { READ_COMMANDS } from './read_commands.ts';
import { REGION_COMMANDS } from './region_commands.ts';
import {
  Evaluator,
  IncompleteError,
  NameError,
  inspect,
  rubyString,
  textOf,
} from './ruby/index.ts';
import type { Node, ShellValue } from './ruby/index.ts';
import { integerArgument, requireArgumentCount } from './session.ts';
import type { ShellArguments, ShellCommand, ShellSession } from './session.ts';
import { WRITE_COMMANDS } from './write_commands.ts';
import { VERSION } from '../../io/index.ts';
import { clusterCounts } from '../targets/hbase.ts';

const GENERAL = 'general';

/** Commands that are also methods of a table (HBase: table.rb). */
const TABLE_METHODS = new Set([
  ...[...READ_COMMANDS, ...WRITE_COMMANDS].map((command) => command.name),
  ...['get_splits', 'enable', 'disable', 'flush', 'drop', 'describe', 'snapshot'],
]);

const status: ShellCommand = {
  name: 'status',
  group: GENERAL,
  usage: 'status',
  async run({ store, printer }, args) {
    requireArgumentCount(args, 0, 1);
    if (isOnHBase(store)) {
      const { tables, regions, servers } = await clusterCounts(store);
      const text = `${tables} tables, ${regions} regions on ${servers} servers`;
      return printer.either({ tables, regions, servers }, text);
    }
    const now = await store.status();
    printer.either({ ...now }, [
      `1 active master, 0 backup masters, 1 servers, 0 dead, ${now.regions.toFixed(4)} average load`,
      `${now.tables} tables, ${now.memstoreCells} cells in memory, durability ${now.durability}, read point ${now.readPoint}`,
      ...(now.fatal === null ? [] : [`no writes any more: ${now.fatal}`]),
    ]);
  },
};

const version: ShellCommand = {
  name: 'version',
  group: GENERAL,
  usage: 'version',
  async run({ printer }) {
    printer.either({ version: VERSION }, `Cellar ${VERSION}`);
  },
};

function ending(name: string): ShellCommand {
  return {
    name,
    group: GENERAL,
    usage: name,
    async run(session, args) {
      const status = integerArgument(args[0], 'the exit status');
      if (status !== undefined) session.exitStatus = Number(status);
      session.isDone = true;
    },
  };
}

const help: ShellCommand = {
  name: 'help',
  group: GENERAL,
  usage: "help\nhelp 'scan'",
  async run({ printer }, args) {
    const name = args[0];
    if (name === undefined) {
      for (const line of overview()) printer.line(line);
      return;
    }
    const command = findCommand(textOf(name));
    printer.either({ command: command.name, usage: command.usage.split('\n') }, [
      `${command.name}:`,
      ...command.usage.split('\n').map((line) => `  ${line}`),
    ]);
  },
};

/** Every command, in the order of `help`. */
export const SHELL_COMMANDS: readonly ShellCommand[] = [
  status,
  version,
  help,
  ending('exit'),
  ending('quit'),
  ...DDL_COMMANDS,
  ...WRITE_COMMANDS,
  ...READ_COMMANDS,
  ...FILE_COMMANDS,
  ...REGION_COMMANDS,
];

function overview(): string[] {
  const groups = [...new Set(SHELL_COMMANDS.map((command) => command.group))];
  return [
    "Commands as in HBase's shell; help 'COMMAND' shows how one is used.",
    ...groups.map((group) => {
      const names = SHELL_COMMANDS.filter((command) => command.group === group);
      return `  ${group.padEnd(11)} ${names.map((command) => command.name).join(', ')}`;
    }),
    'Strings are quoted; "\\x00" in double quotes is a byte. A hash is {KEY => value}.',
  ];
}

function findCommand(name: string): ShellCommand {
  const command = SHELL_COMMANDS.find((candidate) => candidate.name === name);
  if (command !== undefined) return command;
  const hint = closest(
    name,
    SHELL_COMMANDS.map((candidate) => candidate.name),
  );
  throw new NameError(
    `no command '${name}'${hint === null ? "; try 'help'" : ` (did you mean '${hint}'?)`}`,
  );
}

export type LineOutcome = 'ok' | 'failed' | 'incomplete';

export class Interpreter {
  readonly session: ShellSession;
  readonly #evaluator: Evaluator;
  #text = '';
  /** Whether the statement under way has printed, so that its value need not be. */
  #hasPrinted = false;

  constructor(session: ShellSession) {
    this.session = session;
    this.#evaluator = new Evaluator({
      command: (name, args) => this.#command(name, args),
      tableCommand: (table, name, args) => {
        if (TABLE_METHODS.has(name)) return this.#command(name, [table, ...args]);
        throw new NameError(`a table has no method '${name}'`);
      },
      isStopped: () => session.isStopped || session.isDone,
      nowMs: () => session.io.env.clock.nowMs(),
    });
  }

  /** Some of a statement was given and waits for the rest. */
  get isWaiting(): boolean {
    return this.#text !== '';
  }

  /** Forgets what waits. */
  reset(): void {
    this.#text = '';
  }

  /** Takes a line. At the end of the input (`isLast`) nothing may wait. */
  async line(text: string, isLast: boolean = false): Promise<LineOutcome> {
    const whole = this.#text === '' ? text : `${this.#text}\n${text}`;
    let statements: Node[];
    try {
      statements = this.#evaluator.parse(whole);
    } catch (error) {
      if (error instanceof IncompleteError && !isLast) {
        this.#text = whole;
        return 'incomplete';
      }
      this.#text = '';
      await this.#failed(error);
      return 'failed';
    }
    this.#text = '';
    this.session.isStopped = false;
    for (const statement of statements) {
      if (this.session.isDone) break;
      if (!(await this.#run(statement))) return 'failed';
    }
    return 'ok';
  }

  async #run(statement: Node): Promise<boolean> {
    const { printer } = this.session;
    this.#hasPrinted = false;
    try {
      const value = await this.#evaluator.run([statement]);
      const isLoop = statement.kind === 'call' && statement.block !== undefined;
      const isShown = !this.#hasPrinted && !isLoop && statement.kind !== 'assign';
      if (isShown && value !== null && !printer.json) printer.line(`=> ${inspect(value)}`);
    } catch (error) {
      await this.#failed(error);
      return false;
    }
    await printer.flush();
    return true;
  }

  async #command(name: string, args: ShellArguments): Promise<ShellValue> {
    const { printer, io } = this.session;
    this.#hasPrinted = true;
    if (name === 'puts') {
      for (const value of args.length === 0 ? [''] : args.flat()) {
        const text = textOf(rubyString(value));
        printer.line(printer.json ? toJson({ text }) : text.replace(/\n$/, ''));
      }
      return null;
    }
    const { clock } = io.env;
    const beganMs = clock.monotonicMs();
    const value = await findCommand(name).run(this.session, args);
    if (!printer.json && !this.session.isDone) {
      printer.line(`Took ${((clock.monotonicMs() - beganMs) / 1000).toFixed(4)} seconds`);
    }
    await printer.flush();
    return value ?? null;
  }

  async #failed(error: unknown): Promise<void> {
    const { printer, io } = this.session;
    await printer.flush();
    const text = errorText(error, printer.json);
    await io.stderr.write(printer.json ? `${text}\n` : `ERROR: ${text}\n`);
  }
}
