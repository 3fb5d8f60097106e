/** Commands and servers in processes of their own, which end with the test. They need `dist`. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';

const CLI = path.resolve(import.meta.dirname, '../../dist/cli/main.cjs');
export const PATIENT = { timeout: 240_000, interval: 20 };

/** Returns a new folder, which goes at the end of the test, or in the hook that `atEnd` sets. */
export function scratchFolder(atEnd = onTestFinished): string {
  const top = mkdtempSync(path.join(os.tmpdir(), 'cellar-scratch-'));
  atEnd(() => rmSync(top, { recursive: true, force: true }));
  return top;
}

export async function kill(child: ChildProcess): Promise<void> {
  if (child.exitCode === null && child.signalCode === null && child.kill('SIGKILL')) {
    await once(child, 'exit');
  }
}

/** Starts `cellar`. `json` returns its first line, and throws if it ends without one. */
export function start(...words: string[]) {
  const child = spawn(process.execPath, [CLI, ...words], { stdio: ['ignore', 'pipe', 'pipe'] });
  onTestFinished(() => kill(child));
  let errors = '';
  child.stderr.on('data', (piece) => (errors += piece));
  const lines = createInterface(child.stdout);
  const line = Promise.race([once(lines, 'line'), once(child, 'close')]);
  const json = async () => {
    const [text] = await line;
    if (typeof text !== 'string') throw new Error(`${words.join(' ')}: ${errors}`);
    return JSON.parse(text);
  };
  return { child, json };
}

/** A server that comes back on the same port after a kill. */
export async function serve(data: string, ...flags: string[]) {
  const words = (port: string) => ['serve', '--data', data, '--port', port, '--json', ...flags];
  let running = start(...words('0'));
  const { rpc } = await running.json();
  const restart = async (meanwhile?: () => Promise<unknown>) => {
    await kill(running.child);
    await meanwhile?.();
    running = start(...words(rpc.split(':')[1]));
    await running.json();
  };
  return { url: `hbase+rpc://${rpc}`, address: rpc as string, restart };
}
