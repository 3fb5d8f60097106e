/** Fetches Java and npm libraries on first use, through the functions of test/interop/clients/lib.sh. */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';

/** Runs a shell command with those functions, and returns the words that it prints. */
export async function withLibraries(command: string): Promise<string[]> {
  const library = path.resolve('test/interop/clients/lib.sh');
  const { stdout } = await promisify(execFile)('bash', ['-c', `. "$0"; ${command}`, library]);
  return stdout.trim().split(/\s+/);
}
