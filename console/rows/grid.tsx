/** A page of rows as a grid, with the most common columns first. */
import type { JSX } from 'preact';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { unescapedBytes } from '../../src/base/cell/string_binary.ts';
import { familyOfName } from '../../src/base/model/saved_types/attribute.ts';
import { parseDeadline } from '../../src/base/model/saved_types/deadline_cell.ts';
import { shownDeadline } from '../../src/base/model/saved_types/typed_text.ts';
import { decodeValue } from '../../src/base/model/saved_types/values.ts';
import type { CellJson, RowJson } from '../../src/server/http/api/shapes.ts';
import { count } from '../common/format.ts';
import { distinctKeys, visibleKey } from '../common/keys.ts';
import { FormatChoice } from './formats.tsx';
import { splitWhere } from './conditions.ts';
import { DEFAULT_TS, isDeadline, withDefaults } from './fields.ts';
import { columnOf, showValue } from './values.ts';
import type { View } from './view.ts';

const COLUMNS_MAX = 40;
const MAP_KEYS_MAX = 5;
/** Filters that pass a row with all its cells, or not at all. */
const ROW_FILTERS = /\b(?:SingleColumnValue|Prefix|Row|Page|InclusiveStop)Filter\b/g;

export function Value(props: { view: View; cell: CellJson; hasLines?: boolean }): JSX.Element {
  const { view, cell } = props;
  const format = view.formatOf(columnOf(cell));
  const { text, fits } = showValue(cell, format, props.hasLines);
  const isDate = format === 'auto' && isDeadline(view.saved, columnOf(cell));
  const deadlineMs = isDate ? parseDeadline(cell.value).deadlineMs : null;
  if (deadlineMs !== null) return <>{shownDeadline(deadlineMs)}</>;
  if (text === '') return <span class="unfit">(empty)</span>;
  if (cell.ts === DEFAULT_TS) return <i title="The field's default">{text}</i>;
  return fits ? (
    <>{text}</>
  ) : (
    <span class="unfit" title={`Not of type ${format}, so shown as bytes`}>
      {text}
    </span>
  );
}

interface Layout {
  readonly columns: readonly string[];
  /** The families of maps, each of which has one column of the grid. */
  readonly maps: readonly string[];
  /** The filter may have left out cells of the rows that it passed. */
  readonly isFiltered: boolean;
  /** Some row has cells beyond these columns. */
  readonly hasMore: boolean;
}

export function Grid({ view, rows }: { view: View; rows: readonly RowJson[] }): JSX.Element {
  const { row: selected, after, filter = '' } = view.parameters;
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => box.current!.scrollTo({ top: 0 }), [after]);
  const { maps } = view.saved;
  const all = useMemo(() => {
    const whole = (row: RowJson): RowJson => ({ ...row, cells: withDefaults(view, row) });
    const shown = view.parameters['columns'] === undefined ? rows.map(whole) : rows;
    return columnsOf(shown).filter((column) => !maps.has(familyOfName(column)));
  }, [rows, maps]);
  const keys = useMemo(
    () =>
      distinctKeys(
        rows.map(({ row }) => row),
        view.key,
      ),
    [rows, view.key],
  );
  const columns = all.slice(0, COLUMNS_MAX);
  const layout = {
    columns,
    maps: [...maps.keys()].filter((map) => rows.some((row) => entriesOf(row, map).length > 0)),
    isFiltered:
      splitWhere(filter) === null &&
      /Filter\s*\(/.test(filter.replace(/'[^']*'/g, '').replace(ROW_FILTERS, '')),
    hasMore: all.length > COLUMNS_MAX || rows.some((row) => row.more_cells !== undefined),
  };
  const tabStop = rows.find(({ row }) => row === selected) ?? rows[0];
  return (
    <>
      <div class="scroll grid" ref={box}>
        <table aria-label={`Rows of ${view.table}`}>
          <GridHead view={view} layout={layout} />
          <tbody onKeyDown={moveFocus}>
            {rows.map((row) => (
              <GridRow
                key={row.row}
                view={view}
                row={row}
                shownKey={keys.get(row.row)!}
                layout={layout}
                isTabStop={row === tabStop}
              />
            ))}
          </tbody>
        </table>
      </div>
      {layout.hasMore && (
        <p class="muted">Some columns are not shown. Open a row, or name the columns above.</p>
      )}
      {layout.isFiltered && (
        <p class="muted">The filter may leave out cells. Open a row to see all that it has.</p>
      )}
    </>
  );
}

function GridHead({ view, layout }: { view: View; layout: Layout }): JSX.Element {
  return (
    <thead>
      <tr>
        <th scope="col">Row key</th>
        {[...distinctKeys(layout.columns)].map(([column, name]) => (
          <th scope="col" key={column}>
            <span class="family">{name.slice(0, name.indexOf(':') + 1)}</span>
            {name.slice(name.indexOf(':') + 1)}
          </th>
        ))}
        {layout.maps.map((map) => (
          <th scope="col" key={map}>
            {map}
          </th>
        ))}
        {layout.hasMore && <th scope="col">Further cells</th>}
      </tr>
      <tr>
        <td />
        {layout.columns.map((column) => (
          // The keyboard reaches the same choice in the row's panel.
          <td key={column}>
            <FormatChoice view={view} column={column} tabIndex={-1} />
          </td>
        ))}
        {layout.maps.map((map) => (
          <td key={map}>map of {view.saved.maps.get(map)}</td>
        ))}
        {layout.hasMore && <td />}
      </tr>
    </thead>
  );
}

function GridRow(props: {
  view: View;
  row: RowJson;
  shownKey: string;
  layout: Layout;
  isTabStop: boolean;
}): JSX.Element {
  const { view, layout } = props;
  const { row, more_cells: cut = 0 } = props.row;
  const cells = new Map(withDefaults(view, props.row).map((cell) => [columnOf(cell), cell]));
  const isSelected = row === view.parameters['row'];
  const isUnknown = (column: string): boolean =>
    layout.isFiltered || (cut > 0 && orderOf(column) > orderOf(columnOf(props.row.cells.at(-1)!)));
  const isInGrid = (cell: CellJson): boolean =>
    layout.maps.includes(cell.family) || layout.columns.includes(columnOf(cell));
  const further = cut + props.row.cells.filter((cell) => !isInGrid(cell)).length;
  return (
    <tr class={isSelected ? 'selected' : undefined}>
      <th scope="row">
        <button
          class="link key"
          tabIndex={props.isTabStop ? 0 : -1}
          aria-current={isSelected}
          onClick={() => view.change({ row, column: '' })}
        >
          {props.shownKey}
        </button>
      </th>
      {layout.columns.map((column) => {
        const found = cells.get(column);
        const cell = found?.ts === DEFAULT_TS && isUnknown(column) ? undefined : found;
        return (
          <td key={column} onClick={() => view.change({ row, column })}>
            {cell !== undefined && <Value view={view} cell={cell} />}
            {cell === undefined && isUnknown(column) && (
              <span class="unfit" title="This scan did not read the cell. Open it to see.">
                (not read)
              </span>
            )}
          </td>
        );
      })}
      {layout.maps.map((map) => (
        <td key={map} onClick={() => view.change({ row, column: '' })}>
          {mapText(view, entriesOf(props.row, map), isUnknown(`${map}:\\xFF`))}
        </td>
      ))}
      {layout.hasMore && (
        <td class="unfit" onClick={() => view.change({ row, column: '' })}>
          {further > 0 && `${count(further)} more`}
        </td>
      )}
    </tr>
  );
}

const entriesOf = ({ cells }: RowJson, map: string): CellJson[] =>
  cells.filter(({ family }) => family === map);

/** Returns the first keys of a map with their values. `mayHaveMore`: not all of them were read. */
function mapText(view: View, entries: readonly CellJson[], mayHaveMore: boolean): string {
  const shown = entries
    .slice(0, MAP_KEYS_MAX)
    .map(
      (one) => `${visibleKey(one.qualifier)}: ${showValue(one, view.formatOf(columnOf(one))).text}`,
    );
  return [...shown, ...(mayHaveMore || entries.length > MAP_KEYS_MAX ? ['…'] : [])].join(', ');
}

/** Returns a text that sorts as HBase sorts columns: by family, then by the qualifier's bytes. */
function orderOf(column: string): string {
  const colon = column.indexOf(':');
  return `${column.slice(0, colon)}\0${decodeValue(unescapedBytes(column.slice(colon + 1)), 'hex')}`;
}

/** Returns the columns of these rows, the most common first. */
export function columnsOf(rows: readonly RowJson[]): string[] {
  const counts = new Map<string, number>();
  for (const column of rows.flatMap(({ cells }) => cells.map(columnOf))) {
    counts.set(column, (counts.get(column) ?? 0) + 1);
  }
  return [...counts].sort(([a, m], [b, n]) => n - m || (a < b ? -1 : 1)).map(([column]) => column);
}

/** The grid is one tab stop; the arrow keys, Home and End move between its rows. */
function moveFocus(event: KeyboardEvent): void {
  const buttons = [...(event.currentTarget as HTMLElement).querySelectorAll('button')];
  const at = buttons.indexOf(event.target as HTMLButtonElement);
  const to = { ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: buttons.length - 1 }[event.key];
  if (to === undefined) return;
  event.preventDefault();
  buttons[to]?.focus();
}

/** Returns the element that takes the focus when the open row is gone: its neighbour, if it has one. */
export function findNeighbour(): HTMLElement {
  const open = document.querySelector('.grid .selected');
  const row =
    open === null
      ? document.querySelector('.grid tbody tr')
      : (open.nextElementSibling ?? open.previousElementSibling);
  return row?.querySelector('button') ?? document.querySelector<HTMLElement>('.results')!;
}
