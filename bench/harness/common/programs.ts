/** Runs `cellar` and `sqlite3` as a shell would. Each function throws if the program fails. */
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { ROOT } from './peers.ts';

/** A file descriptor that takes the standard output, which is otherwise returned. */
type Out = number | 'pipe';

const run = (program: string, args: readonly string[], out: Out = 'pipe'): string =>
  execFileSync(program, args, {
    encoding: 'utf8',
    stdio: ['ignore', out, 'pipe'],
    // Node would parse these certificates at each start.
    env: { ...process.env, NODE_EXTRA_CA_CERTS: '' },
  });

export const runCellar = (args: readonly string[], out?: Out): string =>
  run(process.execPath, [path.join(ROOT, 'dist/cli/main.cjs'), ...args], out);

/** Runs the lines with synced commits and a cache of 256 MiB. */
export const runSqlite3 = (file: string, lines: readonly string[], out?: Out): string =>
  run(
    'sqlite3',
    ['-bail', file, 'PRAGMA synchronous = FULL', 'PRAGMA cache_size = -262144', ...lines],
    out,
  );

export const sqlite3Version = (): string => run('sqlite3', ['-version']).split(' ')[0]!;

/** Returns the milliseconds that `work` takes. */
export function timeOf(work: () => unknown): number {
  const began = performance.now();
  work();
  return performance.now() - began;
}
