/** Programs and commands on one folder, each in a process that ends with the test. They need `dist`. */
import { spawn } from 'node:child_process';
import type { SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { onTestFinished, vi } from 'vitest';
import { ROOT } from './pages.ts';
import { PATIENT, kill } from './processes.ts';

/** Starts Node. `ended` has its status and output. */
export function launch(args: string[], options: SpawnOptions = {}) {
  const child = spawn(process.execPath, args, options);
  onTestFinished(() => kill(child));
  const text = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr']) child[name].on('data', (piece) => (text[name] += piece));
  child.stdin.on('error', () => undefined);
  return { child, ended: once(child, 'close').then(([status]) => ({ status, ...text })) };
}

/** Starts `cellar` in a folder. The words of `line` have no blanks. */
export const startCommand = (cwd: string, line: string, options: SpawnOptions = {}, root = ROOT) =>
  launch([path.join(root, 'dist/cli/main.cjs'), ...line.split(' ')], { cwd, ...options });

export const runCommand = (...given: Parameters<typeof startCommand>) =>
  startCommand(...given).ended;

/**
 * Starts a program that opens `cwd/db` by `opening`. `ask` returns the value of an expression in it.
 * `end` closes its input, after which it has nothing to do, and does not close the store.
 */
export async function startProgram(
  cwd: string,
  opening = `open('db')`,
  options: SpawnOptions = {},
  root = ROOT,
) {
  const code = `const { open, openShared } = require(${JSON.stringify(path.join(root, 'dist/bundle/library.cjs'))});
    (async () => {
      const db = await ${opening};
      console.log('null');
      for await (const line of require('readline').createInterface(process.stdin))
        console.log(JSON.stringify((await eval(line)) ?? null));
    })();`;
  const { child, ended } = launch(['-e', code], { cwd, ...options });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const next = async () => {
    const { value } = await lines.next();
    if (value === undefined) throw new Error(`the program has ended: ${(await ended).stderr}`);
    return JSON.parse(value);
  };
  await next();
  return {
    child,
    ask: (expression: string) => (child.stdin.write(`${expression}\n`), next()),
    end: () => (child.stdin.end(), ended),
  };
}

/** Resolves when this process holds the folder. */
export const whenHeldBy = (folder: string, pid: number) =>
  vi.waitFor(() => {
    if (JSON.parse(readFileSync(`${folder}/LOCK`, 'utf8')).pid !== pid) throw new Error('not yet');
  }, PATIENT);
