/** The frame around the pages: navigation, the server's health and the signed-in user. */
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { StatusJson } from '../src/server/http/api/shapes.ts';
import { setAuthorization, useApi } from './common/api.ts';
import { linkTo, navigate, useRoute } from './common/route.ts';
import type { Route } from './common/route.ts';
import { Empty, Problem } from './common/widgets.tsx';
import { Overview } from './overview/page.tsx';
import { useSamples } from './overview/samples.ts';
import { Rows } from './rows/page.tsx';
import { SignIn } from './sign_in.tsx';
import { CreateTable } from './tables/create.tsx';
import { Tables } from './tables/page.tsx';
import { ThemeChoice } from './theme.tsx';
import { Transactions } from './transactions/page.tsx';

const PAGES: Readonly<Record<string, string>> = {
  overview: 'Overview',
  tables: 'Tables',
  rows: 'Rows',
  transactions: 'Transactions',
};

export function App(): JSX.Element {
  const route = useRoute();
  const { data: status, error, reload } = useApi<StatusJson>('status', 1000);
  // An outage does not take the form away.
  const wasRefused = useRef(false);
  wasRefused.current = status === null && (wasRefused.current || error?.status === 401);
  const signedIn = (): void => (main.current!.focus(), reload());
  const samples = useSamples(status);
  const main = useRef<HTMLElement>(null);
  const isKnown = Object.hasOwn(PAGES, route.page);
  useEffect(() => {
    document.title = isKnown ? `${PAGES[route.page]} · Cellar` : 'Cellar';
    if (!isKnown && status !== null) navigate(firstView(status), true);
  }, [route.page, status === null]);
  const [tableCount, isAdmin] = [status?.tables ?? 0, status?.caller.admin ?? false];
  // A large grid must not render again with each poll of the status.
  const tablePage = useMemo(
    () => <TablePage route={route} tableCount={tableCount} isAdmin={isAdmin} />,
    [route, tableCount, isAdmin],
  );
  return (
    <>
      <header class="bar">
        <button class="skip" onClick={() => main.current!.focus()}>
          Skip to content
        </button>
        <span class="brand">
          <img src="console/icon.svg" alt="" /> Cellar
        </span>
        {status !== null && <Navigation route={route} />}
        <div class="bar-end">
          {status !== null && <Health status={status} isOffline={error !== null} />}
          <ThemeChoice />
          {typeof status?.caller.name === 'string' && (
            <button onClick={signOut}>Sign out {status.caller.name}</button>
          )}
        </div>
      </header>
      <main ref={main} tabIndex={-1}>
        {wasRefused.current ? <SignIn onSignedIn={signedIn} /> : <Problem error={error} />}
        {status?.problems.map((message) => (
          <Problem key={message} error={{ message }} />
        ))}
        {status !== null && route.page === 'overview' && (
          <Overview status={status} samples={samples} isOffline={error !== null} />
        )}
        {status !== null && route.page === 'transactions' && (
          <Transactions status={status} parameters={route.parameters} />
        )}
        {status !== null && ['tables', 'rows'].includes(route.page) && tablePage}
      </main>
    </>
  );
}

/** Returns the view that the server names, as the demo does, or else the rows of a single table. */
function firstView({ console_view: named, tables }: StatusJson): string {
  return named?.startsWith('#/') === true ? named : linkTo(tables === 1 ? 'rows' : 'overview');
}

function signOut(): void {
  setAuthorization(null);
  location.reload();
}

function Navigation({ route }: { route: Route }): JSX.Element {
  const { table } = route.parameters;
  return (
    <nav aria-label="Pages">
      {Object.entries(PAGES).map(([page, title]) => (
        <a
          key={page}
          href={linkTo(page, { table })}
          aria-current={page === route.page ? 'page' : undefined}
        >
          {title}
        </a>
      ))}
    </nav>
  );
}

function Health({ status, isOffline }: { status: StatusJson; isOffline: boolean }): JSX.Element {
  const trouble = status.writable ? 'Degraded' : 'Read-only';
  const state = status.problems.length === 0 ? 'Healthy' : trouble;
  const text = isOffline ? 'Offline' : state;
  return (
    <span class={`badge ${text === 'Healthy' ? 'good' : 'bad'}`} role="status">
      {text}
    </span>
  );
}

/** Shows a page that is about one table: the one in the URL, or the first. */
function TablePage(props: { route: Route; tableCount: number; isAdmin: boolean }): JSX.Element {
  const { route, tableCount: count, isAdmin } = props;
  // The count stays the same if one table is dropped and another created, so this also polls.
  const { data, error, reload } = useApi<{ tables: { name: string }[] }>('tables', 3000, count);
  if (data === null) return <Problem error={error} />;
  const names = data.tables.map(({ name }) => name);
  const table = route.parameters['table'] ?? names[0];
  if (table === undefined) {
    return (
      <>
        <h1>{PAGES[route.page]}</h1>
        <Empty>
          There are no tables yet. Create one with any client, or with{' '}
          <code>cellar load people people.csv --create</code>.
        </Empty>
        {isAdmin && (
          <div class="centred">
            <CreateTable onCreated={reload} />
          </div>
        )}
      </>
    );
  }
  if (route.page === 'tables') {
    return <Tables table={table} names={names} isAdmin={isAdmin} onCreated={reload} />;
  }
  // A table that was dropped loses its rows at once.
  const key = `${table} ${names.includes(table)}`;
  return (
    <Rows key={key} table={table} names={names} parameters={route.parameters} isAdmin={isAdmin} />
  );
}
