/** Folders, certificates, a captured log and the command line on the real disk. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Readable } from 'node:stream';
import { pino } from 'pino';
import type { Logger } from 'pino';
import { afterAll, onTestFinished } from 'vitest';
import { runCli } from '../../src/cli/run.ts';
import { openEmbedded } from '../../src/embedded/index.ts';
import { realEnv } from '../../src/io/index.ts';
import { startServer } from '../../src/server/index.ts';
import type { RunningServer, ServerOptions } from '../../src/server/index.ts';

/** Returns a folder that is removed after the file's tests. */
export function scratchFolder(): string {
  const dir = realpathSync(mkdtempSync(path.join(tmpdir(), 'cellar-security-')));
  afterAll(() => rmSync(dir, { recursive: true, force: true }));
  return dir.replaceAll('\\', '/');
}

/** Makes the files of certificates.sh, and returns a reader for them. */
export function makeCertificates(dir: string): (name: string) => string {
  execFileSync('sh', [path.join(import.meta.dirname, 'certificates.sh'), dir]);
  return (name) => readFileSync(`${dir}/${name}`, 'utf8');
}

export function capturedLog(): { logger: Logger; text: () => string } {
  let text = '';
  const logger = pino({ level: 'warn' }, { write: (line) => void (text += line) });
  return { logger, text: () => text };
}

/** Returns a server with table `t`, which is closed after the test. */
export async function serverWithTable(options: ServerOptions): Promise<RunningServer> {
  const server = await startServer(options);
  onTestFinished(() => server.close());
  await server.connection.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
  return server;
}

/** Runs a command whose words are separated by single spaces. */
export async function cellar(command: string): Promise<{ status: number; text: string }> {
  const env = realEnv({ workersMax: 0 });
  let text = '';
  const write = (more: string): Promise<boolean> => {
    text += more;
    return Promise.resolve(true);
  };
  const status = await runCli(command.split(' '), {
    env,
    stdout: { write },
    stderr: { write },
    stdin: Readable.from([]),
    terminal: null,
    progressStream: null,
    variables: {},
    openStore: (folder, access) => openEmbedded(folder, { env, ...access }),
    serveHost: null,
    onInterrupt: () => () => undefined,
  });
  return { status, text };
}
