/** One row: its columns, and the versions of one of them as a plot and a list. */
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { CellJson, RowJson } from '../../src/server/http/api/shapes.ts';
import { tablePath, useApi } from '../common/api.ts';
import { Chart } from '../common/chart.tsx';
import { plural, time } from '../common/format.ts';
import { distinctKeys, visibleKey, visibleRow } from '../common/keys.ts';
import { Empty, List, Problem } from '../common/widgets.tsx';
import { downloadCell } from './download.tsx';
import { EDIT_BYTES_MAX } from './edit.tsx';
import { FormatChoice } from './formats.tsx';
import { Value, findNeighbour } from './grid.tsx';
import { isDeadline, withDefaults } from './fields.ts';
import { columnOf, columnParameter, numberOf } from './values.ts';
import { readCell } from './view.ts';
import type { View } from './view.ts';

const ROW_CUT = { max_cells: 2000, max_value_bytes: 200, typed: 'true' };
const VERSIONS_MAX = 1000;
const VALUE_BYTES_MAX = 16_384;

/** A field beyond the cut is not absent, so a row that was cut shows no defaults. */
const listedCells = (view: View, row: RowJson): readonly CellJson[] =>
  row.more_cells === undefined ? withDefaults(view, row) : row.cells;

export function RowPanel({ view, row }: { view: View; row: string }): JSX.Element {
  const { as_of, column: named } = view.parameters;
  const path = tablePath(view.table, '/row', { row, as_of, ...ROW_CUT });
  const { data, error } = useApi<RowJson>(path, 0, view.version);
  const cells = error === null && data !== null ? listedCells(view, data) : [];
  const names = useMemo(() => distinctKeys(cells.map(columnOf)), [data, error]);
  const values = data?.cells.filter((cell) => !isDeadline(view.saved, columnOf(cell))) ?? [];
  const first =
    values.find((cell) => numberOf(cell, view.formatOf(columnOf(cell))) !== null) ?? values[0];
  const column = named ?? (first === undefined ? null : columnOf(first));
  const panel = useRef<HTMLElement>(null);
  const opener = useRef(document.activeElement as HTMLElement | null);
  useEffect(() => panel.current!.focus(), []);
  const close = (): void => {
    (opener.current?.isConnected === true ? opener.current : findNeighbour()).focus();
    view.change({ row: '', column: '' });
  };
  const choose = (cell: CellJson): JSX.Element => (
    <button
      class="link"
      aria-current={columnOf(cell) === column}
      onClick={() => view.change({ column: columnOf(cell) }, true)}
    >
      {names.get(columnOf(cell))}
    </button>
  );
  return (
    <section
      class="card panel"
      aria-label="Row"
      tabIndex={-1}
      ref={panel}
      onKeyDown={(event) => event.key === 'Escape' && close()}
    >
      <div class="title">
        <h2 class="mono">{visibleRow(row, view.key)}</h2>
        <span class="push" />
        {view.edit !== null && cells.length > 0 && (
          <button onClick={() => view.edit!({ kind: 'delete', row })}>Delete row</button>
        )}
        <button onClick={close}>Close</button>
      </div>
      <Problem error={error} />
      {data !== null && error === null && (
        <List
          label="Columns"
          items={cells}
          keyOf={columnOf}
          empty="The row has no cells at this time."
          columns={[
            { title: 'Column', class: 'mono', cell: choose },
            {
              title: 'Newest value',
              class: 'mono wide clip',
              cell: (cell) => <Value view={view} cell={cell} />,
            },
          ]}
        />
      )}
      {data?.more_cells !== undefined && (
        <p class="muted">
          {plural(data.more_cells, 'further column')} not listed. Name one in Columns to see it.
        </p>
      )}
      {column !== null && cells.length > 0 && (
        <Versions key={column} view={view} row={row} column={column} />
      )}
    </section>
  );
}

const whenOf = ({ ts, tso }: CellJson): JSX.Element => (
  <>
    <span title={ts}>{time(ts)}</span>
    {tso !== '0' && <span class="commit">TSO {tso}</span>}
  </>
);

function Versions({ view, row, column }: { view: View; row: string; column: string }): JSX.Element {
  const format = view.formatOf(column);
  const { as_of } = view.parameters;
  const query = {
    row,
    column: columnParameter(column),
    as_of,
    versions: VERSIONS_MAX,
    max_value_bytes: VALUE_BYTES_MAX,
    typed: 'true',
  };
  const { data, error } = useApi<RowJson>(tablePath(view.table, '/row', query), 0, view.version);
  if (data === null || error !== null) return <Problem error={error} />;
  const { cells } = data;
  const points = cells.filter((cell) => numberOf(cell, format) !== null).reverse();
  return (
    <>
      <CellTitle view={view} row={row} column={column} versions={cells.length} />
      {points.length > 1 && (
        <Chart
          label={`Plot of the versions of ${column}`}
          timesMs={points.map(({ ts }) => Number(ts))}
          lines={{ Value: points.map((cell) => numberOf(cell, format)) }}
          format={String}
        />
      )}
      {cells.length === 0 ? (
        <Empty>The row has no such cell.</Empty>
      ) : (
        <List
          label="Versions"
          items={cells}
          columns={[
            { title: 'Timestamp (UTC), commit', cell: whenOf },
            {
              title: 'Value',
              class: 'mono wide whole',
              cell: (cell) => <Value view={view} cell={cell} hasLines />,
            },
          ]}
        />
      )}
    </>
  );
}

function CellTitle(props: {
  view: View;
  row: string;
  column: string;
  versions: number;
}): JSX.Element {
  const { view, row, column, versions } = props;
  const edit = isDeadline(view.saved, column) ? null : view.edit;
  const [error, setError] = useState<Error | null>(null);
  const run = (work: Promise<void>): void => void work.then(() => setError(null), setError);
  // The list may be stale, and cuts long values.
  const put = async (): Promise<void> =>
    edit!({ kind: 'put', row, column, cell: await readCell(view, row, column, EDIT_BYTES_MAX) });
  return (
    <>
      <div class="title">
        <h3 class="mono">{visibleKey(column)}</h3>
        <FormatChoice view={view} column={column} />
        <span class="muted">
          {versions === VERSIONS_MAX && 'newest '}
          {plural(versions, 'version')}
        </span>
        <span class="actions push">
          {versions > 0 && (
            <button onClick={() => run(downloadCell(view, row, column))}>Download</button>
          )}
          {edit !== null && <button onClick={() => run(put())}>Put</button>}
          {edit !== null && versions > 0 && (
            <button onClick={() => edit({ kind: 'delete', row, column })}>Delete</button>
          )}
        </span>
      </div>
      <Problem error={error} />
    </>
  );
}
