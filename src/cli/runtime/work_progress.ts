/** Progress of long work on standard error: a bar with rate and time left, or plain lines. */
import { SingleBar } from 'cli-progress';
import { Mutex } from '../../io/index.ts';
import type { Clock } from '../../io/index.ts';
import { InterruptedIOException, noteOf } from '../../tools/common/index.ts';
import type { WorkFigures, WorkOptions } from '../../tools/common/index.ts';
import { EXIT_INTERRUPTED } from './context.ts';
import type { CliContext } from './context.ts';
import type { Output } from './output.ts';

/** Between two plain lines. */
const PLAIN_EVERY_MS = 5_000;
const MEBIBYTE = 1024 * 1024;
/** To the start of the line, and nothing on it. */
const CLEAR_LINE = '\r\x1b[K';

export interface WorkProgress {
  /** To be handed to the work. */
  readonly options: Required<Pick<WorkOptions, 'onProgress' | 'isStopped'>>;
  /** Whether Ctrl-C was pressed. */
  readonly isStopped: () => boolean;
  /** Takes the bar off its line, so that others can be written there; the next figures draw it again. */
  clear(): void;
  /** Ends the progress display, and waits until its output is written. */
  stop(): Promise<void>;
}

/** Returns the progress of work that shows none; Ctrl-C ends it. */
export function quietProgress(context: CliContext): WorkProgress {
  return interruptible(context, null, () => undefined);
}

/**
 * `verb` begins the lines: `exporting`. Without a terminal there are lines only with --json, because
 * cron mails whatever a job prints.
 */
export function workProgress(context: CliContext, verb: string): WorkProgress {
  const { env, stderr, progressStream } = context.io;
  if (progressStream === null && !context.isJson) return quietProgress(context);
  const beganMs = env.clock.monotonicMs();
  const display = progressDisplay(env.clock, stderr, progressStream, {
    format: `${verb} {what} {bar} {figures} | {rate} MiB/s | {eta_formatted} left`,
    total: 0,
    fields: { what: '', figures: '', rate: '0.0' },
  });
  return interruptible(context, display, (figures) => {
    const { what, bytes, bytesTotal } = figures;
    const seconds = Math.max(0.001, (env.clock.monotonicMs() - beganMs) / 1000);
    display.show({
      done: bytes,
      total: Math.max(bytesTotal, bytes),
      fields: () => ({ what, figures: figuresText(figures), rate: mebibytes(bytes / seconds) }),
      line: () => `${verb} ${what}: ${figuresText(figures)}${paceText(figures, seconds)}`,
    });
  });
}

/** As `workProgress`, for work that counts only rows and does not know their total. */
export function rowProgress(context: CliContext, verb: string): WorkProgress {
  const { env, stderr, progressStream } = context.io;
  const bar = { format: '{line}', total: 0, fields: { line: verb } };
  const display = progressDisplay(env.clock, stderr, progressStream, bar);
  return interruptible(context, display, ({ what, rows }) => {
    const line = `${verb} ${what}: ${rows} rows`;
    display.show({ done: rows, total: rows + 1, fields: () => ({ line }), line: () => line });
  });
}

function interruptible(
  context: CliContext,
  display: ProgressDisplay | null,
  onProgress: (figures: WorkFigures) => void,
): WorkProgress {
  let isAsked = false;
  const release = context.io.onInterrupt(() => {
    isAsked = true;
  });
  return {
    options: { onProgress, isStopped: () => isAsked },
    isStopped: () => isAsked,
    clear: () => display?.clear(),
    stop: async () => {
      release();
      await display?.stop();
    },
  };
}

const mebibytes = (bytes: number): string => (bytes / MEBIBYTE).toFixed(1);

function figuresText(figures: WorkFigures): string {
  const { bytes, bytesTotal, rows } = figures;
  const share = bytesTotal > 0 ? ` of ${mebibytes(bytesTotal)}` : '';
  return `${mebibytes(bytes)}${share} MiB${rows > 0 ? `, ${rows} rows` : ''}`;
}

/** Returns the rate, and the time left if it can be estimated. */
function paceText({ bytes, bytesTotal }: WorkFigures, seconds: number): string {
  if (bytes === 0) return '';
  const rate = `, ${mebibytes(bytes / seconds)} MiB/s`;
  const left = bytesTotal > bytes ? ((bytesTotal - bytes) / bytes) * seconds : 0;
  return left === 0 ? rate : `${rate}, ${Math.ceil(left)} s left`;
}

type BarFields = Record<string, string | number>;

interface Bar {
  readonly format: string;
  readonly total: number;
  readonly fields: BarFields;
}

/** A bar on a terminal, or a plain line every few seconds. */
export interface ProgressDisplay {
  /** A bar uses `fields`, and a plain display `line`. */
  show(state: { done: number; total: number; fields(): BarFields; line(): string }): void;
  clear(): void;
  /** Resolves when everything is written. */
  stop(): Promise<void>;
}

/** Starts `bar` on `terminal`. Without a terminal, lines go to `stderr`. */
export function progressDisplay(
  clock: Clock,
  stderr: Output,
  terminal: NodeJS.WritableStream | null,
  bar: Bar,
): ProgressDisplay {
  return terminal === null ? plainDisplay(clock, stderr) : barDisplay(terminal, bar);
}

/** Starts `bar` on `terminal`. */
export function barDisplay(terminal: NodeJS.WritableStream, bar: Bar): ProgressDisplay {
  const { format } = bar;
  // The command handles Ctrl-C itself: it first finishes or undoes what it began.
  const drawn = new SingleBar({ stream: terminal, format, hideCursor: true, gracefulExit: false });
  drawn.start(bar.total, 0, bar.fields);
  return {
    show(state) {
      drawn.setTotal(state.total);
      drawn.update(state.done, state.fields());
    },
    clear: () => void terminal.write(CLEAR_LINE),
    stop: async () => drawn.stop(),
  };
}

function plainDisplay(clock: Clock, stderr: Output): ProgressDisplay {
  let lastMs = clock.monotonicMs();
  const writes = new Mutex();
  return {
    show(state) {
      const nowMs = clock.monotonicMs();
      if (nowMs - lastMs < PLAIN_EVERY_MS) return;
      lastMs = nowMs;
      const text = `${state.line()}\n`;
      void writes.run(() => stderr.write(text));
    },
    clear: () => undefined,
    stop: () => writes.settled(),
  };
}

/** Runs long work under its progress; Ctrl-C ends it with its own exit status and null. */
export async function guarded<T>(
  context: CliContext,
  progress: WorkProgress,
  work: () => Promise<T>,
): Promise<T | null> {
  let farewell: string | null = null;
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof InterruptedIOException)) throw error;
    context.exitStatus = EXIT_INTERRUPTED;
    const note = noteOf(error);
    farewell = note === undefined ? 'Interrupted' : `Interrupted. ${note}`;
    return null;
  } finally {
    await progress.stop();
    if (farewell !== null) await context.io.stderr.write(`${farewell}\n`);
  }
}
