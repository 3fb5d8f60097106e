/** The operator's machine: runs each command as a process of its own, and can interrupt it. */
import { runCli } from '../../../src/cli/run.ts';
import { openEmbedded, type StoreConnection } from '../../../src/embedded/index.ts';
import { InvariantError, isUnreadable, simEnv } from '../../../src/io/index.ts';
import type { FsOp, SeededRandom, SimEnv } from '../../../src/io/index.ts';

export const INTERRUPTIONS = ['kill', 'power cut', 'Ctrl-C', 'I/O error'] as const;
export type Interruption = (typeof INTERRUPTIONS)[number];

/** Where the far server keeps its store. Its disk has no errors. */
export const FAR_DIR = '/far';

export interface Process {
  readonly env: SimEnv;
  /** The options that let Ctrl-C reach long work. */
  readonly work: { readonly isStopped: () => boolean };
  open(dir: string, mustExist?: boolean): Promise<StoreConnection>;
  /** Runs the command line, and adds its output to `printed`. Throws unless the status is 0. */
  cli(argv: string[], printed: string[], input?: string): Promise<void>;
  /** For the command to count what was acknowledged; it survives an interruption. */
  progress: number;
}

/** Says whether an interruption may strike at this I/O. */
export type Aim = (op: FsOp, process: Process) => boolean;

export type Outcome<T> = { readonly progress: number } & (
  | { readonly kind: 'done'; readonly value: T }
  | { readonly kind: 'refused' | 'interrupted'; readonly error: Error | null }
);

const CHANGES = new Set(['write', 'sync', 'truncate', 'rename', 'link', 'remove', 'syncFolder']);

const STORE_OPTIONS = {
  blockingSync: false,
  logSegmentBytes: 65_536,
  oracle: { enable_feature_binlog: true },
  // A transaction of a few rows is staged in files.
  transactions: { txn_spill_bytes: 200 },
};

export class Machine {
  readonly #random: SeededRandom;
  #env: SimEnv;
  /** The file at which the last command got an I/O error; empty if it got none. */
  failedPath = '';

  constructor(seed: number, random: SeededRandom) {
    this.#env = simEnv({ seed });
    this.#random = random;
  }

  get nowMs() {
    return this.#env.clock.nowMs();
  }

  /**
   * Runs a command. An interruption strikes at any of its I/O, more often at a change; with `aim`,
   * at one that `aim` accepts.
   */
  async run<T>(
    command: (process: Process) => Promise<T>,
    interruption: Interruption | null,
    aim: Aim | null,
  ) {
    let strikeAt = -1;
    this.failedPath = '';
    const counts: Aim =
      aim ?? (this.#random.chance(0.7) ? (op) => CHANGES.has(op.kind) : () => true);
    if (interruption !== null) {
      let count = 0;
      const rehearsal: Process = this.#start((op) => void (counts(op, rehearsal) && count++));
      await rehearsal.env.drive(command(rehearsal).catch(rethrowBugs));
      strikeAt = this.#random.int(aim === null ? count + 1 : Math.max(count, 1));
    }
    const startMs = this.nowMs;
    const startVirtualMs = this.#env.timers.virtualMs;
    let [isStruck, seen] = [false, 0];
    let left: SimEnv | null = null;
    const { promise: died, resolve: die } = Promise.withResolvers<Outcome<T>>();
    const ctrlC = new AbortController();
    const process: Process = this.#start((op) => {
      if (!counts(op, process) || seen++ !== strikeAt) return;
      isStruck = true;
      if (interruption === 'I/O error') {
        this.failedPath = op.path;
        return op.path.startsWith(FAR_DIR) ? undefined : 'io';
      }
      if (interruption === 'Ctrl-C') return void ctrlC.abort();
      left = process.env.crash({ keepUnsynced: interruption === 'kill' ? 1 : 0.3 });
      die({ kind: 'interrupted', error: null, progress: process.progress });
      return;
    }, ctrlC.signal);
    const ended = command(process).then(
      (value): Outcome<T> => ({ kind: 'done', value, progress: process.progress }),
      (error: Error): Outcome<T> => {
        rethrowBugs(error);
        return { kind: isStruck ? 'interrupted' : 'refused', error, progress: process.progress };
      },
    );
    const outcome = await process.env.drive(Promise.race([died, ended]));
    // What a command has reported as done must survive a power cut.
    const keepUnsynced = outcome.kind === 'done' && this.#random.chance(0.3) ? 0 : 1;
    this.#env = left ?? process.env.crash({ keepUnsynced });
    // This also ends a leap of the clock that the command was interrupted in.
    const elapsedMs = this.#env.timers.virtualMs - startVirtualMs;
    this.#env.clock.set(startMs + elapsedMs + 30_000 + this.#random.int(600_000));
    return outcome;
  }

  /** Runs `look` on a copy of the machine, so that looking changes nothing. */
  inspect<T>(look: (process: Process) => Promise<T>): Promise<T> {
    const process = this.#start(() => undefined);
    return process.env.drive(look(process));
  }

  #start(onIo: (op: FsOp) => 'io' | undefined, ctrlC?: AbortSignal): Process {
    const env = this.#env.crash({ keepUnsynced: 1 });
    env.fs.failWhen = (op) => onIo(op) ?? null;
    return {
      env,
      work: { isStopped: () => ctrlC?.aborted === true },
      cli: (argv, printed, input = '') => runCommandLine({ env, ctrlC, printed, input }, argv),
      open: (dir, mustExist = true) => openEmbedded(dir, { ...STORE_OPTIONS, env, mustExist }),
      progress: 0,
    };
  }

  /** Returns the size and the time of the last write of every file below `dir` but the locks. */
  async files(dir = '') {
    const { fs } = this.#env;
    const found = new Map<string, string>();
    const walk = async (path: string): Promise<void> => {
      const stat = await fs.stat(path || '/');
      if (stat === null || path.endsWith('/LOCK')) return;
      if (!stat.isDirectory) return void found.set(path, `${stat.sizeBytes}@${stat.modifiedMs}`);
      for (const name of await fs.list(path || '/')) await walk(`${path}/${name}`);
    };
    await this.#env.drive(walk(dir));
    return found;
  }

  read(path: string) {
    return this.#env.fs.peek(path);
  }

  /** Makes a new file, so that hard links to the old one keep their bytes. */
  async write(path: string, bytes: Uint8Array) {
    await this.remove(path);
    this.#env.fs.plant(path, bytes);
  }

  async breakSector(path: string, at: number) {
    await this.write(path, this.read(path));
    this.#env.fs.breakSector(path, at);
  }

  async remove(path: string) {
    await this.#env.drive(this.#env.fs.remove(path));
  }

  /** Replaces `to` by a copy of the folder `from`, but for lost+found, which may be unreadable. */
  async copy(from: string, to: string) {
    await this.remove(to);
    const { fs } = this.#env;
    await this.#env.drive(fs.ensureFolder(to));
    for (const name of await this.#env.drive(fs.list(from))) {
      if (name !== 'lost+found') await this.#copyReadable(`${from}/${name}`, `${to}/${name}`);
    }
  }

  /** Like cp, goes on after an unreadable file. A store that is whole does not use that file. */
  async #copyReadable(from: string, to: string) {
    const { fs } = this.#env;
    try {
      await this.#env.drive(fs.copy(from, to));
    } catch (error) {
      if (!isUnreadable(error)) throw error;
      await this.remove(to);
      if ((await this.#env.drive(fs.stat(from)))!.isDirectory) await this.copy(from, to);
    }
  }
}

async function runCommandLine(
  {
    env,
    ctrlC,
    printed,
    input,
  }: { env: SimEnv; ctrlC?: AbortSignal; printed: string[]; input: string },
  argv: string[],
) {
  const errors: string[] = [];
  const output = (lines: string[]) => ({
    isTerminal: false,
    write: async (text: string) => lines.push(...text.split('\n').filter(Boolean)) >= 0,
  });
  const status = await runCli(argv, {
    env,
    stdout: output(printed),
    stderr: output(errors),
    stdin: (async function* () {
      yield Buffer.from(input);
    })(),
    terminal: null,
    progressStream: null,
    variables: {},
    openStore: (dir, access) => openEmbedded(dir, { ...STORE_OPTIONS, env, ...access }),
    serveHost: null,
    onInterrupt: (handler) => {
      ctrlC?.addEventListener('abort', handler);
      return () => ctrlC?.removeEventListener('abort', handler);
    },
  });
  if (status === 0) return;
  const why = [...errors, ...printed.filter((line) => line.includes('"ok":false'))].join(' ');
  throw Object.assign(new Error(`status ${status}: ${why}`), { code: 'EXIT_STATUS' });
}

/** Waits for commands that overlap, and then throws the first failure. */
export async function together(commands: (Promise<unknown> | null)[]) {
  const outcomes = await Promise.allSettled(commands.filter((one) => one !== null));
  const errors = outcomes.flatMap((one) =>
    one.status === 'rejected' ? [one.reason as Error] : [],
  );
  errors.forEach(rethrowBugs);
  if (errors[0] !== undefined) throw errors[0];
}

/** An error without a code is no refusal, but a bug. */
function rethrowBugs(error: Error & { code?: unknown }) {
  if (error instanceof InvariantError || typeof error.code !== 'string') throw error;
}
