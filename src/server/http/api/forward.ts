/** Passes a request on to the oracle's master. */
import type { FastifyRequest } from 'fastify';
import { fetchWithTls } from '../../../client/http/index.ts';
import { toError } from '../../../io/index.ts';
import { HttpRefusal } from './answers.ts';
import type { RouteDependencies } from './dependencies.ts';
import type { Parameters } from './request.ts';

const TIMEOUT_MS = 5_000;
/** Names the process that a forwarded request is meant for. */
const MASTER_HEADER = 'x-cellar-tso-master';

export interface Master {
  readonly url: string;
  /** Absent: whichever server listens at `url`. */
  readonly id?: string;
  /** Aborted when that server is no longer the master, which ends the wait for its response. */
  readonly deposed?: AbortSignal;
}

export interface TextAnswer {
  readonly status: number;
  readonly text: string;
}

/**
 * Returns whether a follower forwarded the request, which then must not be forwarded again. Throws
 * HttpRefusal 503 if it is meant for another process, so that our TSOs are not taken for the
 * master's.
 */
export function isForwardedTo(request: FastifyRequest, serverId: string): boolean {
  const wanted = request.headers[MASTER_HEADER];
  if (wanted === undefined) return false;
  if (wanted === serverId) return true;
  const message =
    "the master's address leads to another process; try again, and if it stays so, " +
    'give each process a --host or --advertise at which the others reach it';
  throw new HttpRefusal(503, 'WRONG_SERVER', message, true);
}

/**
 * Returns the master's response to a request with the caller's credentials. Throws HttpRefusal 502,
 * or 504 after 5 s.
 */
export async function forward(
  { env: { timers }, peerTls }: RouteDependencies,
  master: Master,
  request: FastifyRequest,
  { path, body }: { readonly path: string; readonly body?: Parameters },
): Promise<TextAnswer> {
  const stop = new AbortController();
  const late = new Error(`no response within ${TIMEOUT_MS} ms`);
  const timer = timers.after(TIMEOUT_MS, () => stop.abort(late));
  const onDeposed = (): void => stop.abort(new Error('it is no longer the master; try again'));
  master.deposed?.addEventListener('abort', onDeposed);
  const { authorization } = request.headers;
  try {
    const response = await fetchWithTls(new URL(path, master.url), peerTls, {
      ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
      headers: {
        ...(authorization === undefined ? {} : { authorization }),
        ...(master.id === undefined ? {} : { [MASTER_HEADER]: master.id }),
      },
      signal: stop.signal,
    });
    return { status: response.status, text: await response.text() };
  } catch (error) {
    // fetch's own message is only "fetch failed". The reason is in its cause.
    const { message } = toError(toError(error).cause ?? error);
    const status = stop.signal.reason === late ? 504 : 502;
    const text = `${master.url} could not be reached: ${message}`;
    throw new HttpRefusal(status, 'FORWARD_FAILED', text, true);
  } finally {
    timer.cancel();
    master.deposed?.removeEventListener('abort', onDeposed);
  }
}
