/** The fields of a scan: its range, columns, filter and direction. */
import type { JSX } from 'preact';
import { useRef, useState } from 'preact/hooks';
import { familyOfName } from '../../src/base/model/saved_types/attribute.ts';
import { partNamesOf } from '../../src/base/model/saved_types/indexes/definition.ts';
import type { RowJson } from '../../src/server/http/api/shapes.ts';
import { visibleKey } from '../common/keys.ts';
import { Field, submitted, valuesOf } from '../common/widgets.tsx';
import type { FormValues } from '../common/widgets.tsx';
import { EMPTY_DRAFT, FilterBuilder } from './builder.tsx';
import { columnParameter } from './values.ts';
import type { View } from './view.ts';

interface Props {
  readonly view: View;
  readonly rows: readonly RowJson[];
  readonly onScan: () => void;
}

/** Scans if the form has input that the URL lacks, so that an action on the result sees it. */
export function applyScanForm({ parameters }: View): void {
  const form = document.querySelector<HTMLFormElement>('form.scan')!;
  const isNew = Object.entries(valuesOf(form)).some(
    ([name, text]) => text !== (parameters[name] ?? ''),
  );
  if (isNew) form.requestSubmit();
}

export function ScanForm({ view, rows, onScan }: Props): JSX.Element {
  const { prefix, start, stop, columns, filter, reversed } = view.parameters;
  const index = view.indexes.find(({ name }) => name === view.parameters['index']);
  const keyName = index === undefined ? view.key?.name : `[${partNamesOf(index).join(', ')}]`;
  const parts = keyName === undefined ? '' : '[…] ';
  const form = useRef<HTMLFormElement>(null);
  const [draft, setDraft] = useState(EMPTY_DRAFT);
  const [isBuilding, setBuilding] = useState(false);
  const scan = (values: FormValues): void => {
    view.change({ reversed: '', ...values, after: '', back: '', row: '', column: '' });
    onScan();
  };
  const use = (built: string, columns: readonly string[]): void => {
    const values = valuesOf(form.current!);
    const tested = columns.map((column) => columnParameter(visibleKey(column)));
    scan({ ...values, filter: built, columns: withColumns(values['columns'] ?? '', tested) });
  };
  return (
    <>
      <form class="scan" ref={form} onSubmit={(event) => scan(submitted(event))} aria-label="Scan">
        <Field label="Prefix" name="prefix" value={prefix} hint={keyName ?? 'text or \\x00'} />
        <Field label="Start row" name="start" value={start} hint={`${parts}inclusive`} />
        <Field label="Stop row" name="stop" value={stop} hint={`${parts}exclusive`} />
        {index === undefined && (
          <Field label="Columns" name="columns" value={columns} hint="f, g:q" />
        )}
        <Field
          label="Filter"
          name="filter"
          value={filter}
          class="grow"
          hint={view.types.size > 0 ? 'a > 5 and b = text' : "ValueFilter(=, 'substring:x')"}
        />
        <button type="button" onClick={() => setBuilding(true)}>
          Build a filter
        </button>
        <label class="check">
          <input
            type="checkbox"
            name="reversed"
            value="true"
            checked={reversed === 'true'}
            onChange={() => form.current!.requestSubmit()}
          />
          Reversed
        </label>
        <button class="primary">Scan</button>
      </form>
      {isBuilding && (
        <FilterBuilder
          view={view}
          rows={rows}
          draft={draft}
          onDraft={setDraft}
          onUse={use}
          onClose={() => setBuilding(false)}
        />
      )}
    </>
  );
}

/** Returns the list of columns with the tested ones, because a filter sees only what is read. */
function withColumns(list: string, tested: readonly string[]): string {
  if (list.trim() === '') return '';
  const named = list.split(',').map((name) => name.trim());
  const missing = tested.filter((column) => !named.includes(familyOfName(column)));
  return [...new Set([...named, ...missing])].join(', ');
}
