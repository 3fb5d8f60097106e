/** The dialogs with which an administrator puts and deletes. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { unescapedBytes } from '../../src/base/cell/string_binary.ts';
import {
  canonicalName,
  fixedTypeOf,
  typeOfColumn,
} from '../../src/base/model/saved_types/attribute.ts';
import {
  DECIMAL,
  VALUE_TYPES,
  fitsType,
  sizeOfType,
} from '../../src/base/model/saved_types/values.ts';
import type { ValueType } from '../../src/base/model/saved_types/values.ts';
import type { CellJson } from '../../src/server/http/api/shapes.ts';
import { sendChange, tablePath } from '../common/api.ts';
import { plural, size, tsoMs } from '../common/format.ts';
import { visibleKey, visibleRow } from '../common/keys.ts';
import { Choice, Dialog, Field } from '../common/widgets.tsx';
import type { FormValues } from '../common/widgets.tsx';
import { findNeighbour } from './grid.tsx';
import { encodeInput, inputHint, inputText, typeOfValue } from './values.ts';
import { parseRow, readCell } from './view.ts';
import type { Edit, View } from './view.ts';

/** A longer value is not offered for editing, because a part of it must not be written back. */
export const EDIT_BYTES_MAX = 1024 * 1024;

interface Props<Kind extends Edit['kind'] = Edit['kind']> {
  readonly view: View;
  readonly edit: Extract<Edit, { kind: Kind }>;
  /** Called after the commit. */
  readonly onDone: () => void;
  readonly onClose: () => void;
}

export function EditDialog({ edit, ...rest }: Props): JSX.Element {
  return edit.kind === 'put' ? <Put edit={edit} {...rest} /> : <Delete edit={edit} {...rest} />;
}

function Delete({ view, edit: { row, column }, onDone, onClose }: Props<'delete'>): JSX.Element {
  // The button that opened the dialog vanishes with the cells, and would take the focus with it.
  const successor = useRef<HTMLElement | null>(null);
  const remove = async (_: FormValues, signal: AbortSignal): Promise<void> => {
    const body = column === undefined ? { row } : { row, columns: [column] };
    await sendChange(tablePath(view.table, '/delete'), body, signal);
    successor.current =
      column === undefined ? findNeighbour() : document.querySelector<HTMLElement>('.panel');
    if (column === undefined) view.change({ row: '', column: '' }, true);
    onDone();
  };
  const close = (): void => {
    successor.current?.focus();
    onClose();
  };
  const title = column === undefined ? 'Delete the row?' : 'Delete the column?';
  return (
    <Dialog title={title} action="Delete" onSubmit={remove} onClose={close}>
      <p>
        This deletes all versions of{' '}
        {column === undefined ? 'every column' : <code>{visibleKey(column)}</code>} in row{' '}
        <code>{visibleRow(row, view.key)}</code> of table <code>{view.table}</code>.
      </p>
    </Dialog>
  );
}

/** Returns the type in which a cell is edited, or in which a column gets a new cell. */
function typeToKeep(view: View, column: string, cell: CellJson | undefined): ValueType {
  const shown = view.formatOf(column);
  const fixed = fixedTypeOf(view.saved, canonicalName(column));
  if (fixed !== undefined && shown !== 'hex' && shown !== 'binary') return fixed;
  // Showing all columns as text must not turn a number into text.
  const recorded = typeOfColumn(view.types, canonicalName(column));
  const format = shown === 'text' ? (recorded ?? 'auto') : shown;
  if (cell !== undefined && cell.size === undefined) return typeOfValue(cell.value, format);
  return format === 'auto' ? 'text' : format;
}

const isBytes = (type: ValueType): boolean => type === 'hex' || type === 'binary';

function Put({ view, edit, onDone, onClose }: Props<'put'>): JSX.Element {
  const editedRow = visibleRow(edit.row ?? '', view.key);
  const [row, setRow] = useState(editedRow);
  const [column, setColumn] = useState(visibleKey(edit.column ?? ''));
  const { found, setFound, lookUp } = useStoredCell(view, row, column, edit.cell);
  const stored = edit.cell?.size === undefined ? edit.cell?.value : undefined;
  const [chosen, setChosen] = useState<ValueType | null>(null);
  // The view knows the edited column by the API's spelling.
  const name = column === visibleKey(edit.column ?? '') ? (edit.column ?? '') : column;
  const type = chosen ?? typeToKeep(view, name, found);
  const offered = (as: ValueType): string | null =>
    stored !== undefined && fitsType(unescapedBytes(stored), as) ? inputText(stored, as) : null;
  const [text, setText] = useState(() => offered(type) ?? '');
  const choose = (next: ValueType): void => {
    // To and from bytes, an untouched value is the same cell in another notation.
    if (text === offered(type) && (isBytes(type) || isBytes(next))) setText(offered(next) ?? text);
    setChosen(next);
  };
  const put = async (_: FormValues, signal: AbortSignal): Promise<void> => {
    const key = parseRowToWrite(view, row, column);
    // The look-up above may be under way still.
    const old = column.includes(':') ? await lookUp(signal) : undefined;
    setFound(old);
    const as = chosen ?? typeToKeep(view, name, old);
    if (chosen === null && as === 'binary' && old !== undefined && DECIMAL.test(text.trim())) {
      throw new Error(`The cell is binary, and ${text} would be text. Choose how to store it.`);
    }
    requireFieldType(view, column, as);
    const value = text === offered(as) ? stored! : encodeInput(text, as);
    await writeCell(
      view,
      { row: key, cells: { [column]: value }, edit: row === editedRow },
      old,
      signal,
    );
    onDone();
    view.change({ row: row === editedRow ? edit.row! : key, column: name });
  };
  return (
    <Dialog title={`Put a cell into ${view.table}`} action="Put" onSubmit={put} onClose={onClose}>
      <Field
        label="Row key"
        name="row"
        value={row}
        onInput={setRow}
        hint={view.key?.name ?? ''}
        required
      />
      <Field
        label="Column"
        name="column"
        value={column}
        onInput={setColumn}
        hint="family:qualifier"
        required
      />
      <Choice label="Store as" value={type} options={VALUE_TYPES} onChange={choose} />
      <Field
        label="Value"
        name="value"
        value={text}
        onInput={setText}
        hint={inputHint(type)}
        lines={sizeOfType(type) === null ? 8 : undefined}
      />
      <p class="muted" role="status">
        {noteOn(view, name, found, type)}
      </p>
    </Dialog>
  );
}

/** Returns the cell that a put would replace, and the functions that read it again and set it. */
function useStoredCell(view: View, row: string, column: string, first: CellJson | undefined) {
  const [found, setFound] = useState(first);
  const lookUp = async (signal?: AbortSignal): Promise<CellJson | undefined> =>
    readCell(view, parseRow(row, view.key, 'row'), column, EDIT_BYTES_MAX, signal);
  useEffect(() => {
    let isCurrent = true;
    const show = (cell?: CellJson): void => void (isCurrent && setFound(cell));
    if (row !== '' && column.includes(':')) lookUp().then(show, () => show());
    return () => void (isCurrent = false);
  }, [row, column]);
  return { found, setFound, lookUp };
}

/** Returns the row as the API takes it. Throws if a typed column would get a key of another form. */
function parseRowToWrite({ key, types }: View, text: string, column: string): string {
  const row = parseRow(text, key, 'row');
  if (!types.has(canonicalName(column)) || key?.show(unescapedBytes(row)) !== null) return row;
  throw new Error(`Give the parts of the row key in brackets: ${key.name}`);
}

/**
 * Throws if a declared field would get a value of another type. The server sees only the bytes, and
 * would take the text `many` for an int.
 */
function requireFieldType(view: View, column: string, type: ValueType): void {
  const fixed = fixedTypeOf(view.saved, canonicalName(column));
  if (fixed === undefined || type === fixed || isBytes(type)) return;
  if (sizeOfType(fixed) === null && sizeOfType(type) === null) return;
  throw new Error(`The table declares ${column} as ${fixed}. Store the value as ${fixed}.`);
}

/** Returns what the user should know before storing a value of this type in place of `cell`. */
function noteOn(view: View, column: string, cell: CellJson | undefined, type: ValueType): string {
  if (cell?.size !== undefined) {
    return `The cell has ${size(cell.size)}, too much to edit here. Put replaces all of it.`;
  }
  const name = canonicalName(column);
  const recorded = fixedTypeOf(view.saved, name) ?? typeOfColumn(view.types, name);
  if (recorded !== undefined && recorded !== type && !isBytes(type)) {
    return `The table records type ${recorded} for this column.`;
  }
  if (cell === undefined) return '';
  const kept = typeToKeep(view, column, cell);
  const length = plural(unescapedBytes(cell.value).length, 'byte');
  if (kept === 'binary') return `The cell has ${length}. If it is a number, choose its type.`;
  return kept === type || isBytes(type) ? '' : `This changes the cell from ${kept} to ${type}.`;
}

/** Puts a cell. Throws ApiError, and an Error if reads will not return the cell. */
async function writeCell(
  view: View,
  body: { row: string; cells: Record<string, string>; edit: boolean },
  old: CellJson | undefined,
  signal: AbortSignal,
): Promise<void> {
  const path = tablePath(view.table, '/put');
  const { hidden, tso } = await sendChange<{ hidden: string[]; tso: string }>(path, body, signal);
  const isOlder = old !== undefined && Number(old.ts) > tsoMs(tso);
  if (hidden.length === 0 && !isOlder) return;
  const hider = isOlder ? 'version' : 'delete marker';
  throw new Error(`The cell was written, but a ${hider} with a later timestamp hides it.`);
}
