/** Calls the server's JSON routes with the credentials of this tab. */
import { useEffect, useRef, useState } from 'preact/hooks';

const CREDENTIALS = 'cellar.authorization';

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

/** GETs a route under /api, or POSTs `body` to it. Throws ApiError. */
export async function call<T>(path: string, body?: object, signal?: AbortSignal): Promise<T> {
  const authorization = sessionStorage.getItem(CREDENTIALS);
  let response: Response;
  try {
    response = await fetch(`api/${path}`, {
      // The browser must not prompt for a password: it would then send it for any page.
      credentials: 'omit',
      headers: authorization === null ? {} : { authorization },
      signal: signal ?? null,
      ...(body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) }),
    });
  } catch {
    throw new ApiError(0, 'The server does not respond.');
  }
  const json = (await response.json().catch(() => null)) as { message?: string } | null;
  if (response.ok && json !== null) return json as T;
  throw new ApiError(response.status, json?.message ?? `The request failed (${response.status}).`);
}

export interface Loaded<T> {
  /** The latest result. It stays while the next one loads, and after an error. */
  readonly data: T | null;
  readonly error: ApiError | null;
  readonly isLoading: boolean;
  readonly reload: () => void;
  readonly cancel: () => void;
}

/**
 * Loads a route, again every `everyMs` while the tab is visible, and when `version` changes. A null
 * path loads nothing.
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
      try {
        const data = await call<T>(path, undefined, signal);
        if (!signal.aborted) setState({ key, data, error: null });
      } catch (error) {
        if (!signal.aborted) setState(({ data }) => ({ key, data, error: error as ApiError }));
      }
      if (everyMs > 0 && !signal.aborted) again();
    };
    const again = (): void => {
      timer = setTimeout(() => (document.hidden ? again() : void load()), everyMs);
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
