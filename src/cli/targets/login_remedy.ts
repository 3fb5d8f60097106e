/** Adds the command line's remedy to an HTTP port's refusal of a login. */
import { AuthenticationException } from '../../client/index.ts';
import { ApiException } from '../../client/http/index.ts';
import type { ConnectFlags } from './connect_options.ts';

const PASS_LOGIN =
  "Pass an administrator's --user NAME:PASSWORD or --token TOKEN, or set CELLAR_USER or CELLAR_TOKEN";

/**
 * Extends the message of a refused request or tunnel, and leaves other errors as they are.
 * `folder` is the data folder that led to the server; null for --server.
 */
export function addLoginRemedy(error: unknown, flags: ConnectFlags, folder: string | null): void {
  if (!(error instanceof ApiException || error instanceof AuthenticationException)) return;
  const refusal = error instanceof ApiException ? error : error.cause;
  const remedy = refusal instanceof ApiException ? remedyOf(refusal, flags) : null;
  if (remedy === null) return;
  const holder = folder === null ? '' : `a server holds ${folder}: `;
  error.message = `${holder}${error.message}. ${remedy}`;
}

function remedyOf({ status, reason }: ApiException, { user, token }: ConnectFlags): string | null {
  if (reason === 'notAdministrator') {
    return `${PASS_LOGIN}. Other users can read and change tables through the server's RPC port, with --server hbase+rpc://HOST:PORT`;
  }
  if (status !== 401) return null;
  if (token !== undefined) return 'Correct --token or CELLAR_TOKEN';
  return user === undefined ? PASS_LOGIN : 'Correct --user NAME:PASSWORD or CELLAR_USER';
}
