/** The other user of a shared folder: in this process, or in one of its own that can be killed. */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { SharedConnection, SharedOptions } from '../../../src/index.ts';
import { frozenMs } from './clock.ts';
import type { Library } from './program.ts';

export interface Holder {
  /** Opens the folder. Then closes its earlier connection, if any, and tries to succeed it. */
  hold(folder: string, options: SharedOptions): Promise<void>;
  close(): Promise<void>;
  /** Takes over a leap of this process's frozen clock. */
  followClock(): Promise<void>;
  /** Ends as abruptly as it can. It can be used again afterwards. */
  kill(): Promise<void>;
}

export function localHolder(library: Library): Holder {
  let db: SharedConnection | null = null;
  const replace = async (next: SharedConnection | null) => {
    const earlier = db;
    db = next;
    await earlier?.close();
    await next?.tso();
  };
  return {
    hold: async (folder, options) => replace(await library.openShared(folder, options)),
    close: () => replace(null),
    followClock: async () => undefined,
    kill: () => replace(null),
  };
}

/** The process starts at the first call, has this one's clock, and ends with it. */
export function holderProcess(libraryUrl: string, execArgv = process.execArgv): Holder {
  let running: { child: ChildProcess; exit: Promise<unknown> } | null = null;
  const ask = async (...request: unknown[]) => {
    if (running === null) {
      // Node parses these certificates at each start.
      const options = { execArgv, env: { ...process.env, NODE_EXTRA_CA_CERTS: '' } };
      const child = fork(new URL('holder_main.ts', import.meta.url), [libraryUrl], options);
      running = { child, exit: once(child, 'exit') };
    }
    running.child.send([frozenMs(), ...request]);
    const death = running.exit.then(() => [{ error: 'its process has ended' }]);
    const [{ error }] = await Promise.race([once(running.child, 'message'), death]);
    if (error !== undefined) throw new Error(`the holder failed: ${error}`);
  };
  return {
    hold: (folder, options) => ask('hold', folder, options),
    close: async () => (running === null ? undefined : ask('close')),
    followClock: async () => (running === null ? undefined : ask('followClock')),
    async kill() {
      running?.child.kill('SIGKILL');
      await running?.exit;
      running = null;
    },
  };
}
