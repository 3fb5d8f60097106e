/** The format of each column. The URL holds it until an administrator saves it in the table. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import {
  canonicalName,
  fieldTypeIn,
  typeOfColumn,
} from '../../src/base/model/saved_types/attribute.ts';
import type { SavedTypes } from '../../src/base/model/saved_types/attribute.ts';
import { sendChange, tablePath } from '../common/api.ts';
import { visibleKey } from '../common/keys.ts';
import type { Parameters } from '../common/route.ts';
import { Problem, Select } from '../common/widgets.tsx';
import { FORMATS } from './values.ts';
import type { Format } from './values.ts';
import type { View } from './view.ts';

/** Begins the URL's parameter for a column's format. */
const PREFIX = 'as.';

/** For all columns at once. A number type would misread the columns of another. */
export const COMMON_FORMATS = ['by column', 'text', 'hex'] as const;

export const commonFormat = (parameters: Parameters): (typeof COMMON_FORMATS)[number] =>
  COMMON_FORMATS.find((one) => one === parameters['format']) ?? 'by column';

/** Returns the format of a column that has none of its own in the URL. */
function defaultFormat(parameters: Parameters, saved: SavedTypes, column: string): Format {
  const [common, name] = [commonFormat(parameters), canonicalName(column)];
  if (common !== 'by column') return common;
  // The server sends MessagePack also as JSON.
  return fieldTypeIn(saved, name) === 'msgpack'
    ? 'json'
    : (typeOfColumn(saved.columns, name) ?? 'auto');
}

export function formatOf(parameters: Parameters, saved: SavedTypes, column: string): Format {
  const chosen = FORMATS.find((one) => one === parameters[PREFIX + column]);
  return chosen ?? defaultFormat(parameters, saved, column);
}

export function FormatChoice(props: {
  view: View;
  column: string;
  tabIndex?: number;
}): JSX.Element {
  const { view, column } = props;
  const usual = defaultFormat(view.parameters, view.saved, column);
  return (
    <Select
      class="format"
      label={`Format of ${visibleKey(column)}`}
      tabIndex={props.tabIndex}
      value={view.formatOf(column)}
      options={FORMATS}
      onChange={(next) => view.change({ [PREFIX + column]: next === usual ? '' : next }, true)}
    />
  );
}

/** Lists the formats that the URL holds. `onSaved` is null if the user may not save them. */
export function ChosenFormats(props: {
  view: View;
  onSaved: (() => void) | null;
}): JSX.Element | null {
  const { view, onSaved } = props;
  const [error, setError] = useState<Error | null>(null);
  const chosen = Object.keys(view.parameters)
    .filter((name) => name.startsWith(PREFIX))
    .map((name) => name.slice(PREFIX.length))
    .map((column) => [column, view.formatOf(column)] as const);
  if (chosen.length === 0) return null;
  const reset = (): void => {
    setError(null);
    view.change(Object.fromEntries(chosen.map(([column]) => [PREFIX + column, ''])), true);
  };
  const save = async (): Promise<void> => {
    const types = chosen.map(([column, type]) => [column, type === 'auto' ? null : type] as const);
    await sendChange(tablePath(view.table, '/types'), { types: Object.fromEntries(types) });
    onSaved!();
    reset();
  };
  return (
    <>
      <div class="pager">
        <span class="muted">In this view only:</span>
        {chosen.map(([column, format]) => (
          <span class="tag" key={column}>
            {visibleKey(column)} as {format}
          </span>
        ))}
        <span class="push" />
        {onSaved !== null && (
          <button onClick={() => void save().catch(setError)}>Save as column types</button>
        )}
        <button onClick={reset}>Reset</button>
      </div>
      <Problem error={error} />
    </>
  );
}
