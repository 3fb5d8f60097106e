/** One row: its columns, and the versions of one of them as a plot and a list. */
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { CellJson, RowJson } from '../../src/server/http/api/shapes.ts';
import { tablePath, useApi } from '../common/api.ts';
import { Chart } from '../common/chart.tsx';
import { plural, time } from '../common/format.ts';
import { Empty, List, Problem } from '../common/widgets.tsx';
import { Value } from './grid.tsx';
import { columnOf, numberOf } from './values.ts';
import type { View } from './view.ts';

const ROW_CUT = { max_cells: 2000, max_value_bytes: 200 };
const VERSIONS_MAX = 1000;
const VALUE_BYTES_MAX = 16_384;

export function RowPanel({ view, row }: { view: View; row: string }): JSX.Element {
  const { as_of, column: named } = view.parameters;
  const path = tablePath(view.table, '/row', { row, as_of, ...ROW_CUT });
  const { data, error } = useApi<RowJson>(path, 0, view.version);
  const cells = error === null ? (data?.cells ?? []) : [];
  const first = cells.find((cell) => numberOf(cell, 'auto') !== null) ?? cells[0];
  const column = named ?? (first === undefined ? null : columnOf(first));
  const panel = useRef<HTMLElement>(null);
  const opener = useRef(document.activeElement as HTMLElement | null);
  useEffect(() => panel.current!.focus(), []);
  const close = (): void => {
    opener.current?.focus();
    view.change({ row: '', column: '' });
  };
  const choose = (cell: CellJson): JSX.Element => (
    <button
      class="link"
      aria-current={columnOf(cell) === column}
      onClick={() => view.change({ column: columnOf(cell) }, true)}
    >
      {columnOf(cell)}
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
        <h2 class="mono">{row}</h2>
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
          empty="The row has no cells at this time."
          columns={[
            { title: 'Column', class: 'mono', cell: choose },
            {
              title: 'Newest value',
              class: 'mono wide clip',
              cell: (cell) => <Value cell={cell} format={view.format} />,
            },
          ]}
        />
      )}
      {data?.more_cells !== undefined && (
        <p class="muted">{plural(data.more_cells, 'further column')} not listed.</p>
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
  const { format, edit } = view;
  const { as_of } = view.parameters;
  // The route takes a plain comma for the end of a name.
  const name = column.replaceAll(',', '\\x2C');
  const query = {
    row,
    column: name,
    as_of,
    versions: VERSIONS_MAX,
    max_value_bytes: VALUE_BYTES_MAX,
  };
  const { data, error } = useApi<RowJson>(tablePath(view.table, '/row', query), 0, view.version);
  if (data === null || error !== null) return <Problem error={error} />;
  const { cells } = data;
  const points = cells.filter((cell) => numberOf(cell, format) !== null).reverse();
  // A value that was cut must not be written back.
  const value = cells[0]?.size === undefined ? (cells[0]?.value ?? '') : '';
  return (
    <>
      <div class="title">
        <h3 class="mono">{column}</h3>
        <span class="muted">
          {cells.length === VERSIONS_MAX && 'newest '}
          {plural(cells.length, 'version')}
        </span>
        <span class="push" />
        {edit !== null && (
          <button onClick={() => edit({ kind: 'put', row, column, value })}>Put</button>
        )}
        {edit !== null && cells.length > 0 && (
          <button onClick={() => edit({ kind: 'delete', row, column })}>Delete</button>
        )}
      </div>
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
              cell: (cell) => <Value cell={cell} format={format} />,
            },
          ]}
        />
      )}
    </>
  );
}
