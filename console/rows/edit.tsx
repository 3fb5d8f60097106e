/** The dialogs with which an administrator puts and deletes. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { escapeBytes, unescapedBytes } from '../../src/base/cell/string_binary.ts';
import {
  canonicalName,
  columnOfWord,
  familyOfName,
  typeOfColumn,
} from '../../src/base/model/saved_types/attribute.ts';
import {
  DECIMAL,
  VALUE_TYPES,
  fitsType,
  sizeOfType,
} from '../../src/base/model/saved_types/values.ts';
import type { ValueType } from '../../src/base/model/saved_types/values.ts';
import type { CellJson, RowJson } from '../../src/server/http/api/shapes.ts';
import { call, sendChange, tablePath } from '../common/api.ts';
import { plural, size, tsoMs } from '../common/format.ts';
import { visibleKey, visibleRow } from '../common/keys.ts';
import { Choice, Dialog, Field } from '../common/widgets.tsx';
import type { FormValues } from '../common/widgets.tsx';
import { findNeighbour } from './grid.tsx';
import { declaredTypeOf, isDeadline, type DeclaredType } from './fields.ts';
import { columnParameter, encodeInput, inputHint, inputText, typeOfValue } from './values.ts';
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
    const query = { row, column: column && columnParameter(column), max_value_bytes: 0 };
    const left = await call<RowJson>(tablePath(view.table, '/row', query), undefined, signal);
    if (left.cells.length > 0) {
      onDone();
      throw new Error(
        `The ${column === undefined ? 'row' : 'column'} stays, because a cell has a later timestamp ` +
          'than the delete. Remove that cell with cellar delete --one-version.',
      );
    }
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
  // Showing all columns as text must not turn a number into text.
  const recorded = typeOfColumn(view.types, canonicalName(column));
  const format = shown === 'text' ? (recorded ?? 'auto') : shown;
  if (cell !== undefined && cell.size === undefined) return typeOfValue(cell.value, format);
  return format === 'auto' ? 'text' : format;
}

const isBytes = (type: ValueType): boolean => type === 'hex' || type === 'binary';

/** Returns the text of a MessagePack field: JSON, or bytes if that cannot express it. */
const packedText = (cell: CellJson | undefined, type: DeclaredType | undefined): string | null =>
  cell && type === 'msgpack' ? (cell.json ?? escapeBytes(unescapedBytes(cell.value))) : null;

/** Returns input as the server takes it with `typed`, which encodes it as `cellar put` does. */
const fieldInput = (text: string, type: DeclaredType): string =>
  type === 'json' ? encodeInput(text, type) : type === 'hex' ? text.replace(/\s/g, '') : text;

function Put({ view, edit, onDone, onClose }: Props<'put'>): JSX.Element {
  const editedRow = visibleRow(edit.row ?? '', view.key);
  const [row, setRow] = useState(editedRow);
  const [word, setWord] = useState(visibleKey(edit.column ?? ''));
  const column = tryColumn(view, word);
  const { found, setFound, lookUp } = useStoredCell(view, row, column, edit.cell);
  const cell = edit.cell?.size === undefined ? edit.cell : undefined;
  const [chosen, setChosen] = useState<ValueType | null>(null);
  // The view knows the edited column by the API's spelling.
  const name = word === visibleKey(edit.column ?? '') ? (edit.column ?? '') : column;
  const declared = declaredTypeOf(view.saved, name);
  const type =
    declared === 'msgpack' ? 'json' : (declared ?? chosen ?? typeToKeep(view, name, found));
  const offered = (as: ValueType): string | null =>
    cell && fitsType(unescapedBytes(cell.value), as) ? inputText(cell.value, as) : null;
  const [text, setText] = useState(() => packedText(cell, declared) ?? offered(type) ?? '');
  const hint = view.saved.isDeclared ? 'a field' : 'family:qualifier';
  const choose = (next: ValueType): void => {
    // To and from bytes, an untouched value is the same cell in another notation.
    if (text === offered(type) && (isBytes(type) || isBytes(next))) setText(offered(next) ?? text);
    setChosen(next);
  };
  const put = async (_: FormValues, signal: AbortSignal): Promise<void> => {
    const key = parseRow(row, view.key);
    // The look-up above may be under way still.
    const old = column.includes(':') ? await lookUp(signal) : undefined;
    setFound(old);
    requireKnown(view, columnOfWord(view.schema, word), old);
    const as = chosen ?? typeToKeep(view, name, old);
    if (!declared && !chosen && as === 'binary' && old && DECIMAL.test(text.trim()))
      throw new Error(`The cell is binary, and ${text} would be text. Choose how to store it.`);
    const plain = (): string => (text === offered(as) ? cell!.value : encodeInput(text, as));
    const cells = { [column]: declared ? fieldInput(text, declared) : plain() };
    const body = { row: key, cells, typed: declared !== undefined, edit: row === editedRow };
    await writeCell(view, body, old, signal);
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
      <Field label="Column" name="column" value={word} onInput={setWord} hint={hint} required />
      {declared === undefined && (
        <Choice label="Store as" value={type} options={VALUE_TYPES} onChange={choose} />
      )}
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
    readCell(view, parseRow(row, view.key), column, EDIT_BYTES_MAX, signal);
  useEffect(() => {
    let isCurrent = true;
    const show = (cell?: CellJson): void => void (isCurrent && setFound(cell));
    if (row !== '' && column.includes(':')) lookUp().then(show, () => show());
    return () => void (isCurrent = false);
  }, [row, column]);
  return { found, setFound, lookUp };
}

/** Returns the column of a word, or the word if it is ambiguous, which `put` then reports. */
function tryColumn(view: View, word: string): string {
  try {
    return columnOfWord(view.schema, word);
  } catch {
    return word;
  }
}

/** Throws for a column that the program of a declared table would not see, unless the cell exists. */
function requireKnown({ saved }: View, column: string, old: CellJson | undefined): void {
  const name = canonicalName(column);
  if (isDeadline(saved, name)) throw new Error('To change a deadline, use cellar put --ttl.');
  const fields = [...saved.fields.keys()];
  const isKnown = old !== undefined || (name.includes(':') && saved.columns.has(name));
  const isBesideFields = fields.some((one) => familyOfName(one) === familyOfName(name));
  if (saved.isDeclared && !isKnown && (isBesideFields || !name.includes(':')))
    throw new Error(`The table has no field ${column}. Its fields are ${fields.join(', ')}.`);
}

/** Returns what the user should know before storing a value of this type in place of `cell`. */
function noteOn(view: View, column: string, cell: CellJson | undefined, type: ValueType): string {
  if (cell?.size !== undefined) {
    return `The cell has ${size(cell.size)}, too much to edit here. Put replaces all of it.`;
  }
  const declared = declaredTypeOf(view.saved, column);
  if (declared !== undefined) return `The table declares this field as ${declared}.`;
  const recorded = typeOfColumn(view.types, canonicalName(column));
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
  body: { row: string; cells: Record<string, string>; typed: boolean; edit: boolean },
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
