/** Starts and stops servers, and reads their CPU time and memory from Linux's /proc. */
import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { readFileSync, readdirSync, readlinkSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';

const TICKS_PER_SECOND = 100;
const LOG_LENGTH = 2000;

/** Seconds of processor time that a process has used so far. Linux. */
export function cpuSecondsOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'latin1');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / TICKS_PER_SECOND;
}

/** The process itself or the youngest below it that runs this program. */
export function findProgram(pid: number, program: string): number {
  const children = new Map<number, number[]>();
  for (const name of readdirSync('/proc').filter((entry) => /^\d+$/.test(entry))) {
    try {
      const stat = readFileSync(`/proc/${name}/stat`, 'latin1');
      const parent = Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]);
      children.set(parent, [...(children.get(parent) ?? []), Number(name)]);
    } catch {
      continue; // It has ended meanwhile.
    }
  }
  const visit = (at: number): number | null => {
    for (const child of children.get(at) ?? []) {
      const found = visit(child);
      if (found !== null) return found;
    }
    // Not by `comm`, which Node sets to the name of its main thread.
    return path.basename(readlinkSync(`/proc/${at}/exe`)) === program ? at : null;
  };
  const found = visit(pid);
  if (found === null) throw new Error(`no process ${program} below ${pid}`);
  return found;
}

export interface RunningServer {
  readonly address: string;
  readonly pid: number;
  stop(): Promise<void>;
}

export interface ServerOptions {
  readonly cwd: string;
  /** The name of the process that serves, which may be a child of the command. */
  readonly program: string;
  /** Matches the line of output that names the address, as its first group. */
  readonly ready: RegExp;
  readonly env?: NodeJS.ProcessEnv;
}

/** Starts a server and waits for its address. Throws with the end of its log if it exits first. */
export async function startServer(
  command: string,
  args: readonly string[],
  options: ServerOptions,
): Promise<RunningServer> {
  // Node parses these certificates before it runs any program; no server here speaks TLS.
  const env = { ...process.env, ...options.env, NODE_EXTRA_CA_CERTS: undefined };
  const child = spawn(command, args, { cwd: options.cwd, env });
  const kill = (): unknown => child.kill('SIGTERM');
  process.once('exit', kill);
  child.once('exit', () => process.off('exit', kill));
  let log = '';
  child.stderr.on('data', (bytes: Buffer) => (log = (log + bytes.toString()).slice(-LOG_LENGTH)));
  const address = await new Promise<string>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', () => reject(new Error(`${command} ended before it was ready: ${log}`)));
    createInterface({ input: child.stdout }).on('line', (line) => {
      const found = options.ready.exec(line);
      if (found !== null) resolve(found[1]!);
    });
  });
  return { address, pid: findProgram(child.pid!, options.program), stop: () => stop(child) };
}

/** Ends a child with SIGTERM, or with SIGKILL after 20 s. Resolves when it has exited. */
export async function stop(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  child.kill('SIGTERM');
  const timer = setTimeout(() => child.kill('SIGKILL'), 20_000);
  await ended;
  clearTimeout(timer);
}
