/** The rows of a table, a page at a time. Pages go by key, so a table's size does not matter. */
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { readSavedTypes } from '../../src/base/model/saved_types/attribute.ts';
import { readIndexes } from '../../src/base/model/saved_types/indexes/definition.ts';
import type { RowsJson, TableJson } from '../../src/server/http/api/shapes.ts';
import { tablePath, useApi } from '../common/api.ts';
import type { Loaded, Query } from '../common/api.ts';
import { duration, plural } from '../common/format.ts';
import { currentRoute, linkTo, navigate } from '../common/route.ts';
import type { Parameters } from '../common/route.ts';
import { Choice, Empty, Problem } from '../common/widgets.tsx';
import { AsOfSlider } from './as_of.tsx';
import { DownloadDialog, PAGE_ROWS_MAX } from './download.tsx';
import { EditDialog } from './edit.tsx';
import { Explain } from './explain.tsx';
import { COMMON_FORMATS, ChosenFormats, commonFormat, formatOf } from './formats.tsx';
import { Grid } from './grid.tsx';
import { RowPanel } from './row_panel.tsx';
import { ScanForm, applyScanForm } from './scan_form.tsx';
import { scanOf } from './view.ts';
import type { Edit, View } from './view.ts';

const PAGE_SIZES = ['25', '50', '100', '500'];
/** The grid shows the start of wide rows and long values; the row's panel shows more. */
const GRID_CUT = { max_cells: 100, max_value_bytes: 200, typed: 'true' };
/** No index can have this name. */
const BY_KEY = 'row key';
const NO_RANGE = { prefix: '', start: '', stop: '', after: '', back: '', columns: '' };

interface Props {
  readonly table: string;
  readonly names: readonly string[];
  readonly parameters: Parameters;
  readonly isAdmin: boolean;
}

export function Rows(props: Props): JSX.Element {
  const { table, parameters, isAdmin } = props;
  const [version, setVersion] = useState(0);
  const [edit, setEdit] = useState<Edit | null>(null);
  const refresh = (): void => setVersion((last) => last + 1);
  const schema = useApi<TableJson>(tablePath(table), 0, version);
  const saved = useMemo(() => readSavedTypes(schema.data), [schema.data]);
  const { columns: types, key } = saved;
  const view: View = {
    table,
    parameters,
    schema: schema.data,
    types,
    saved,
    indexes:
      schema.data === null ? [] : readIndexes(schema.data).filter(({ state }) => state === 'ready'),
    key,
    formatOf: (column) => formatOf(parameters, saved, column),
    version,
    // A click on Scan makes two changes before the next render, if it ends an edit of As of.
    change: (next, replace) =>
      navigate(linkTo('rows', { table, ...currentRoute().parameters, ...next }), replace),
    edit: isAdmin && parameters['as_of'] === undefined ? setEdit : null,
  };
  // Without the types, a field's name is unknown, and cells would be shown in guessed formats.
  const hasTypes = schema.data !== null || schema.error !== null;
  const { scan = null, error = null } = hasTypes ? tryScan(view) : {};
  const page = usePage(table, scan, version);
  const rows = scan !== null && page.error === null ? page.data?.rows : undefined;
  return (
    <>
      <Toolbar {...props} view={view} />
      <div class="card">
        <ScanForm view={view} rows={rows ?? []} onScan={refresh} />
        <AsOfSlider view={view} />
      </div>
      {parameters['explain'] !== undefined && scan !== null && !('index' in scan) && (
        <Explain view={view} scan={scan} />
      )}
      <div class="with-panel">
        <section
          class="card results"
          aria-label="Results"
          tabIndex={-1}
          aria-busy={!hasTypes || page.isLoading}
        >
          {error === null && <Pager view={view} page={page} />}
          <ChosenFormats view={view} onSaved={isAdmin ? refresh : null} />
          <Problem error={error ?? page.error} />
          {rows?.length === 0 && <Empty>No rows match.</Empty>}
          {rows !== undefined && rows.length > 0 && <Grid view={view} rows={rows} />}
        </section>
        {hasTypes && parameters['row'] !== undefined && (
          <RowPanel key={parameters['row']} view={view} row={parameters['row']} />
        )}
      </div>
      {edit !== null && (
        <EditDialog view={view} edit={edit} onDone={refresh} onClose={() => setEdit(null)} />
      )}
    </>
  );
}

/** Loads a page. With a filter the server does not look for a further row, so this asks for one. */
function usePage(table: string, scan: Query | null, version: number): Loaded<RowsJson> {
  const limit = Number(scan?.['limit']);
  const looksAhead = scan !== null && !('index' in scan) && limit < PAGE_ROWS_MAX;
  const query = { ...scan, ...GRID_CUT, ...(looksAhead && { limit: limit + 1 }) };
  const page = useApi<RowsJson>(scan && tablePath(table, '/rows', query), 0, version);
  const data = useMemo(() => {
    if (page.data === null || page.data.rows.length <= limit) return page.data;
    const rows = page.data.rows.slice(0, limit);
    return { ...page.data, rows, next_after: rows.at(-1)!.row };
  }, [page.data]);
  return { ...page, data };
}

function tryScan(view: View): { scan?: Query; error?: Error } {
  try {
    return { scan: scanOf(view) };
  } catch (error) {
    return { error: error as Error };
  }
}

function Toolbar({ view, names, isAdmin }: Props & { view: View }): JSX.Element {
  const [isDownloading, setDownloading] = useState(false);
  const explains = view.parameters['explain'] !== undefined;
  return (
    <div class="title">
      <h1>Rows</h1>
      <Choice
        label="Table"
        value={view.table}
        options={names}
        onChange={(name) => navigate(linkTo('rows', { table: name }))}
      />
      {view.indexes.length > 0 && (
        <Choice
          label="Order"
          value={view.parameters['index'] ?? BY_KEY}
          options={[BY_KEY, ...view.indexes.map(({ name }) => name)]}
          onChange={(name) => view.change({ ...NO_RANGE, index: name === BY_KEY ? '' : name })}
        />
      )}
      <Choice
        label="Values as"
        value={commonFormat(view.parameters)}
        options={COMMON_FORMATS}
        onChange={(format) => view.change({ format: format === 'by column' ? '' : format }, true)}
      />
      <button
        class="push"
        aria-pressed={explains}
        disabled={view.parameters['index'] !== undefined}
        onClick={() => (applyScanForm(view), view.change({ explain: explains ? '' : 'on' }, true))}
      >
        Explain
      </button>
      <button onClick={() => (applyScanForm(view), setDownloading(true))}>Download rows</button>
      {isAdmin && (
        <button disabled={view.edit === null} onClick={() => view.edit!({ kind: 'put' })}>
          Put a cell
        </button>
      )}
      {isDownloading && <DownloadDialog view={view} onClose={() => setDownloading(false)} />}
    </div>
  );
}

function Pager({ view, page }: { view: View; page: Loaded<RowsJson> }): JSX.Element {
  const { after = '', back, limit = '50' } = view.parameters;
  // A page knows only its successor, so the URL has the starts of the earlier ones, a line each.
  const starts = after === '' ? [] : [...(back?.split('\n') ?? []), after];
  const data = page.isLoading || page.error !== null ? null : page.data;
  const next = data?.next_after;
  // A button that is `disabled` would lose the keyboard's focus with every page.
  const button = (title: string, target: readonly string[] | undefined): JSX.Element => (
    <button
      aria-disabled={target === undefined}
      onClick={() =>
        target !== undefined &&
        view.change({ after: target.at(-1) ?? '', back: target.slice(0, -1).join('\n') })
      }
    >
      {title}
    </button>
  );
  return (
    <div class="pager">
      <span class="muted" role="status">
        {page.isLoading && 'Reading…'}
        {data !== null && `${plural(data.rows.length, 'row')} in ${duration(data.elapsed_ms)}`}
      </span>
      {page.isLoading && (
        <button class="late" onClick={page.cancel}>
          Cancel
        </button>
      )}
      <span class="push" />
      <Choice
        label="Per page"
        value={limit}
        options={PAGE_SIZES}
        onChange={(size) => view.change({ limit: size })}
      />
      {button('First', after === '' ? undefined : [])}
      {button('Previous', after === '' ? undefined : starts.slice(0, -1))}
      {button('Next', next === undefined ? undefined : [...starts, next])}
    </div>
  );
}
