/** Calls the server's JSON routes with the credentials of this tab. */
import { useEffect, useRef, useState } from 'preact/hooks';

const CREDENTIALS = 'cellar.authorization';

/** The status is polled for the badge, which must show an outage within seconds. */
const STATUS_LIMIT_MS = 5000;
const LIMIT_MS = 20_000;
/** A filter may have to read a whole table for one page, and a compaction rewrites it. */
const LONG_LIMIT_MS = 600_000;
const RETRY_MS = 1000;
/** No response, or that of a proxy or a server that cannot serve for now. */
const OUTAGES = [0, 502, 503, 504];

const UNKNOWN_OUTCOME =
  'The change was sent, but the server has not confirmed it. It may still take effect.';

export type Query = Readonly<Record<string, string | number | readonly string[] | undefined>>;

/** A refused request. `status` is 0 if there was no response. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Keeps an Authorization header until the tab closes; null forgets it. */
export function setAuthorization(header: string | null): void {
  if (header === null) sessionStorage.removeItem(CREDENTIALS);
  else sessionStorage.setItem(CREDENTIALS, header);
}

/** Returns a path with the parameters that are not empty. */
export function withQuery(path: string, query: Query): string {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    for (const one of [value ?? []].flat()) if (one !== '') search.append(name, String(one));
  }
  return search.size === 0 ? path : `${path}?${search}`;
}

export const tablePath = (table: string, route: string = '', query: Query = {}): string =>
  withQuery(`tables/${encodeURIComponent(table)}${route}`, query);

/** GETs a route under /api, or POSTs `body` to it. Throws ApiError, also at the time limit. */
export async function call<T>(path: string, body?: object, signal?: AbortSignal): Promise<T> {
  const authorization = sessionStorage.getItem(CREDENTIALS);
  const isScan = /^tables\/[^/]+\/(?:rows|explain)\?/.test(path);
  const isLong = isScan || /^tables\/[^/]+\/(?:flush|compact)$/.test(path);
  const limit = AbortSignal.timeout(
    isLong ? LONG_LIMIT_MS : path === 'status' ? STATUS_LIMIT_MS : LIMIT_MS,
  );
  let response: Response;
  let json: { message?: string } | null;
  try {
    response = await fetch(`api/${path}`, {
      // The browser must not prompt for a password: it would then send it for any page.
      credentials: 'omit',
      headers: authorization === null ? {} : { authorization },
      signal: AbortSignal.any(signal === undefined ? [limit] : [limit, signal]),
      ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
    });
    // A proxy's error page is no JSON. Any other failure is a lost response.
    json = (await response.json().catch((error: unknown) => {
      if (error instanceof SyntaxError) return null;
      throw error;
    })) as typeof json;
  } catch {
    if (isScan && limit.aborted) throw new ApiError(408, 'The scan took too long. Narrow it.');
    throw new ApiError(0, 'The server does not respond.');
  }
  if (response.ok && json !== null) return json as T;
  throw new ApiError(response.status, json?.message ?? `The request failed (${response.status}).`);
}

const sending = new WeakSet<AbortSignal>();

/** Returns whether a change with this signal has been sent, so that an abort cannot stop it. */
export const isSending = (signal: AbortSignal): boolean => sending.has(signal);

/**
 * POSTs a change once the server is known to respond: a stalled one would apply it later, after the
 * user has cancelled. Throws ApiError.
 */
export async function sendChange<T>(
  path: string,
  body: object,
  signal: AbortSignal = new AbortController().signal,
): Promise<T> {
  await call('status', undefined, signal);
  sending.add(signal);
  try {
    return await call<T>(path, body, signal);
  } catch (error) {
    throw (error as ApiError).status === 0 ? new ApiError(0, UNKNOWN_OUTCOME) : error;
  } finally {
    sending.delete(signal);
  }
}

const isSame = (a: object, b: object): boolean => JSON.stringify(a) === JSON.stringify(b);

export interface Loaded<T> {
  /** The latest result. It stays while the next one loads, and during an outage. */
  readonly data: T | null;
  readonly error: ApiError | null;
  readonly isLoading: boolean;
  readonly reload: () => void;
  readonly cancel: () => void;
}

/**
 * Loads a route, again every `everyMs` while the tab is visible, when `version` changes, and until
 * an outage ends. A null path loads nothing.
 */
export function useApi<T>(
  path: string | null,
  everyMs: number = 0,
  version: number = 0,
): Loaded<T> {
  const [reloads, setReloads] = useState(0);
  const key = `${reloads} ${version} ${path}`;
  const [state, setState] = useState({
    key: '',
    data: null as T | null,
    error: null as ApiError | null,
  });
  const running = useRef<AbortController | null>(null);
  useEffect(() => {
    if (path === null) return undefined;
    const { signal } = (running.current = new AbortController());
    let timer = 0;
    const load = async (): Promise<void> => {
      let waitMs = everyMs;
      try {
        const data = await call<T>(path, undefined, signal);
        const next = { key, data, error: null };
        // A poll that finds no change must not render a large page again.
        if (!signal.aborted) setState((old) => (everyMs > 0 && isSame(old, next) ? old : next));
      } catch (error) {
        const isOutage = OUTAGES.includes((error as ApiError).status);
        if (isOutage) waitMs = RETRY_MS;
        if (!signal.aborted)
          setState(({ data }) => ({ key, data: isOutage ? data : null, error: error as ApiError }));
      }
      if (waitMs > 0 && !signal.aborted) again(waitMs);
    };
    const again = (waitMs: number): void => {
      timer = setTimeout(() => (document.hidden ? again(waitMs) : void load()), waitMs);
    };
    void load();
    return () => {
      running.current?.abort();
      clearTimeout(timer);
    };
  }, [key, everyMs]);
  return {
    data: state.data,
    error: state.error,
    isLoading: path !== null && state.key !== key,
    reload: () => setReloads((count) => count + 1),
    cancel: () => {
      running.current?.abort();
      setState({ key, data: null, error: new ApiError(0, 'The read was cancelled.') });
    },
  };
}
