/** The page and its parameters live in the URL's fragment, so every view can be linked to. */
import { useEffect, useState } from 'preact/hooks';
import { withQuery } from './api.ts';
import type { Query } from './api.ts';

export type Parameters = Readonly<Record<string, string>>;

export interface Route {
  /** Empty at `/`. */
  readonly page: string;
  readonly parameters: Parameters;
}

export const linkTo = (page: string, parameters: Query = {}): string =>
  withQuery(`#/${page}`, parameters);

/** Goes to a link. With `replace`, the browser's Back button skips the current view. */
export function navigate(link: string, replace: boolean = false): void {
  if (replace) location.replace(link);
  else location.assign(link);
}

/** Returns the route of the URL. That of `useRoute` follows it a moment later. */
export function currentRoute(): Route {
  const [page = '', ...search] = location.hash.slice(2).split('?');
  return { page, parameters: Object.fromEntries(new URLSearchParams(search.join('?'))) };
}

export function useRoute(): Route {
  const [route, setRoute] = useState(currentRoute);
  useEffect(() => {
    const update = (): void => setRoute(currentRoute());
    addEventListener('hashchange', update);
    update();
    return () => removeEventListener('hashchange', update);
  }, []);
  return route;
}
