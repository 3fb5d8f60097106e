/**
 * The process as `cellar serve` sees it. It is injected, so that tests can run `serve` in process.
 */
import { createInterface } from 'node:readline';
import type { LeaseWait } from '../../tools/backup/index.ts';
import type { KnobSet, StoreOptions } from '../../embedded/index.ts';
import { blockingExchange } from '../../io/index.ts';
import type { Env } from '../../io/index.ts';
import type { Connection } from '../../base/model/index.ts';
import { programName } from './program_name.ts';
import { onHangup, onStopSignal } from './hangup.ts';

/** How a store is opened; without a folder it is in memory. */
export type OpenStore = (
  dir?: string,
  options?: StoreOptions & { readonly knobs?: KnobSet },
  onWait?: LeaseWait,
) => Promise<Connection>;

/** The process around the command. */
export interface ServeHost {
  readonly env: Env;
  readonly open: OpenStore;
  readonly stdout: { write(text: string): unknown };
  readonly stderr: { write(text: string): unknown };
  /** The terminal that standard error is, or null. */
  readonly terminal: NodeJS.WriteStream | null;
  /** Calls `task` at every request to stop (SIGINT, SIGTERM, SIGHUP); returns a function that unsubscribes. */
  onStop(task: () => void): () => void;
  /** Calls `task` once standard input ends, as it does when the process at its other end is gone. */
  onInputEnd(task: () => void): () => void;
  /** Calls `task` with each further line of standard input. Absent: there is no input. */
  onInputLine?(task: (line: string) => void): () => void;
  /** As `blockingExchange` of `io`. Absent: there is no parent process to call. */
  readonly blockingExchange?: typeof blockingExchange;
  /** Ends the process at once. */
  exit(status: number): void;
  /** How a user calls this program, e.g. `cellar`. */
  readonly program: string;
  /** Environment variables; absent: none. */
  readonly variables?: Readonly<Record<string, string | undefined>>;
}

/** Returns the host for the running process. */
export function processHost(env: Env, open: OpenStore): ServeHost {
  return {
    env,
    open,
    stdout: process.stdout,
    stderr: process.stderr,
    terminal: process.stderr.isTTY ? process.stderr : null,
    onStop: (task) => {
      const releases = [onStopSignal(env.timers, task), onHangup(task)];
      return () => releases.forEach((release) => release());
    },
    onInputEnd: (task) => {
      process.stdin.once('end', task).once('error', task).resume();
      return () => {
        process.stdin.off('end', task).off('error', task).pause();
      };
    },
    onInputLine: (task) => {
      const lines = createInterface({ input: process.stdin }).on('line', task);
      // A failed input has ended, which `onInputEnd` reports.
      lines.on('error', () => undefined);
      return () => lines.close();
    },
    blockingExchange,
    exit: (status) => process.exit(status),
    program: programName(process.argv[1] ?? ''),
    variables: process.env,
  };
}
