/** The target of the commands that only a running server can do: advertise, fixture and reset. */
import type { Command } from 'commander';
import type { ApiClient } from '../../client/http/index.ts';
import { HTTP_PORT } from '../../server/index.ts';
import { UsageError } from '../runtime/context.ts';
import type { CliContext } from '../runtime/context.ts';
import { addTargetOptions, apiOf, isServer, withTarget } from './target.ts';
import type { TargetOptions } from './target.ts';

const DEFAULT_URL = `http://127.0.0.1:${HTTP_PORT}`;

/** Returns a new subcommand whose --server has a default. It writes no folder that it holds itself. */
export const serverCommand = (parent: Command, usage: string): Command =>
  addTargetOptions(parent.command(usage), 'reader', `any of its URLs; default: ${DEFAULT_URL}`);

/**
 * Returns the HTTP API of --server, of the server that has --data open, or at the default address.
 * Throws UsageError for a folder that no server has open, and as `withTarget` and `apiOf` do.
 */
export async function serverApi(
  context: CliContext,
  flags: TargetOptions,
  what: string,
): Promise<ApiClient> {
  const { server, data } = flags;
  const notServed = new UsageError(`${what} works on a running server: give --server URL`);
  const isFolder = server === undefined && data !== undefined;
  if (isFolder && (await context.io.env.fs.stat(data)) === null) throw notServed;
  return withTarget(context, isFolder ? flags : { server: DEFAULT_URL, ...flags }, (target) => {
    if (!isServer(target)) throw notServed;
    return apiOf(target, what, 'it is a command for a Cellar server');
  });
}
