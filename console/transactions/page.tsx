/** Two-phase transactions by state, with commit and rollback, and the oracle. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { StatusJson } from '../../src/server/http/api/shapes.ts';
import { sendChange, useApi, withQuery } from '../common/api.ts';
import { count, duration, plural, size, time } from '../common/format.ts';
import { linkTo } from '../common/route.ts';
import type { Parameters } from '../common/route.ts';
import { Card, Dialog, List, Problem } from '../common/widgets.tsx';
import type { Column, FormValues } from '../common/widgets.tsx';
import { Oracle } from './oracle.tsx';

const STATES = { PREPARED: 'Prepared', OPEN: 'Open', COMMITTED: 'Committed', ABORTED: 'Aborted' };
type State = keyof typeof STATES;

/** A writer normally decides within seconds; one that takes this long may be gone. */
const IN_DOUBT_MS = 60_000;
const PAGE_ITEMS = 100;

interface Transaction {
  readonly txn_id: string;
  readonly namespace: string;
  readonly label: string;
  readonly producer?: string;
  readonly reason?: string;
  readonly tso?: string;
  readonly tables?: readonly string[];
  readonly rows: number;
  readonly bytes: number;
  readonly created_at: number;
  readonly prepared_at?: number;
  readonly finished_at?: number;
  readonly expires_at?: number;
}

interface Decision {
  readonly verb: 'commit' | 'rollback';
  readonly transaction: Transaction;
}

export function Transactions({
  status,
  parameters,
}: {
  status: StatusJson;
  parameters: Parameters;
}): JSX.Element {
  const states = Object.keys(STATES) as State[];
  const state = states.find((one) => one === parameters['state']) ?? 'PREPARED';
  const counts: Partial<Record<State, number>> = {
    PREPARED: status.transactions.prepared,
    OPEN: status.transactions.open,
  };
  const tabs = (
    <nav class="tabs" aria-label="States">
      {states.map((one) => (
        <a
          key={one}
          href={linkTo('transactions', { state: one })}
          aria-current={one === state ? 'true' : undefined}
        >
          {STATES[one]} {counts[one]}
        </a>
      ))}
    </nav>
  );
  return (
    <>
      <h1>Transactions</h1>
      <Card title={state === 'PREPARED' ? 'Prepared and in doubt' : STATES[state]} aside={tabs}>
        <InState key={state} state={state} after={parameters['after']} status={status} />
      </Card>
      <Oracle isAdmin={status.caller.admin} />
    </>
  );
}

function InState(props: {
  state: State;
  after: string | undefined;
  status: StatusJson;
}): JSX.Element {
  const { state, after, status } = props;
  const isPending = state === 'PREPARED' || state === 'OPEN';
  // One more shows whether a page follows.
  const query = { state, after, limit: PAGE_ITEMS + 1, reversed: String(!isPending) };
  // Finished transactions are read from the ledger, so only when there are new ones.
  const { data, error, reload } = useApi<{ transactions: Transaction[] }>(
    withQuery('transaction/list', query),
    isPending ? 2000 : 0,
    isPending || after !== undefined ? 0 : status.counters['txn_finished'],
  );
  const items = data?.transactions.slice(0, PAGE_ITEMS) ?? [];
  const box = useRef<HTMLDivElement>(null);
  const [decision, setDecision] = useState<Decision | null>(null);
  const buttons = (transaction: Transaction): JSX.Element => (
    <span class="actions">
      {state === 'PREPARED' && (
        <button
          aria-label={`Commit ${transaction.label}`}
          onClick={() => setDecision({ verb: 'commit', transaction })}
        >
          Commit
        </button>
      )}
      <button
        aria-label={`Roll back ${transaction.label}`}
        onClick={() => setDecision({ verb: 'rollback', transaction })}
      >
        Roll back
      </button>
    </span>
  );
  const columns = columnsOf(state, status.now_ms);
  if (isPending && status.caller.admin)
    columns.push({ title: 'Decide', class: 'number', cell: buttons });
  // The button that opened the dialog vanishes with its transaction.
  const isDecided = useRef(false);
  const done = (): void => ((isDecided.current = true), reload());
  const close = (): void => {
    if (isDecided.current) box.current!.focus();
    isDecided.current = false;
    setDecision(null);
  };
  const nextPage = linkTo('transactions', { state, after: items.at(-1)?.txn_id });
  return (
    <div class="stack" role="group" aria-label={STATES[state]} tabIndex={-1} ref={box}>
      <Problem error={error} />
      {data !== null && (
        <List
          label="Transactions"
          items={items}
          keyOf={(one) => one.txn_id}
          columns={columns}
          empty={`There are no ${state.toLowerCase()} transactions.`}
        />
      )}
      {data !== null && data.transactions.length > PAGE_ITEMS && (
        <a class="button more" href={nextPage}>
          Next page
        </a>
      )}
      {decision !== null && <Decide {...decision} onDone={done} onClose={close} />}
    </div>
  );
}

function columnsOf(state: State, nowMs: number): Column<Transaction>[] {
  const at = (ms: number | undefined): string =>
    ms === undefined ? 'never' : time(ms).slice(0, 19);
  const waiting = (one: Transaction): JSX.Element => {
    const ms = Math.max(0, nowMs - (one.prepared_at ?? one.created_at));
    return (
      <>
        {duration(ms)}{' '}
        {state === 'PREPARED' && ms >= IN_DOUBT_MS && <span class="badge bad">In doubt</span>}
      </>
    );
  };
  const pending: Column<Transaction>[] = [
    { title: 'Waiting', cell: waiting },
    { title: 'Expires (UTC)', cell: (one) => at(one.expires_at) },
  ];
  const finished: Column<Transaction>[] = [
    { title: 'Finished (UTC)', cell: (one) => at(one.finished_at) },
    {
      title: state === 'ABORTED' ? 'Reason' : 'Commit TSO',
      class: 'mono',
      cell: (one) => one.reason ?? one.tso,
    },
  ];
  return [
    { title: 'Label', class: 'mono label', cell: (one) => one.label },
    { title: 'Namespace', cell: (one) => one.namespace },
    { title: 'Id', class: 'mono', cell: (one) => one.txn_id },
    { title: 'Producer', class: 'label', cell: (one) => one.producer ?? '–' },
    { title: 'Rows', class: 'number', cell: (one) => count(one.rows) },
    { title: 'Size', class: 'number', cell: (one) => size(one.bytes) },
    ...(state === 'PREPARED' || state === 'OPEN' ? pending : finished),
  ];
}

function Decide(props: Decision & { onDone: () => void; onClose: () => void }): JSX.Element {
  const { txn_id, label, namespace, rows, tables = [] } = props.transaction;
  const isCommit = props.verb === 'commit';
  const action = isCommit ? 'Commit' : 'Roll back';
  const decide = async (_: FormValues, signal: AbortSignal): Promise<void> => {
    await sendChange(
      `transaction/${props.verb}`,
      { txn_id, label, namespace, by_hand: true },
      signal,
    );
    props.onDone();
  };
  return (
    <Dialog title={`${action} ${label}?`} action={action} onSubmit={decide} onClose={props.onClose}>
      <p>
        This {isCommit ? 'applies' : 'discards'} the puts and deletes of {plural(rows, 'row')}
        {tables.length > 0 &&
          ` in ${tables.length === 1 ? 'table' : 'tables'} ${tables.join(', ')}`}
        , and cannot be undone. Decide here only if the writer will not. The server logs who
        decided.
      </p>
    </Dialog>
  );
}
