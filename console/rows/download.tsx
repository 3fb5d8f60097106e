/** Saves a cell, or the whole result of a scan, as a file. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { unescapedBytes } from '../../src/base/cell/string_binary.ts';
import { canonicalName, hasCodecs } from '../../src/base/model/saved_types/attribute.ts';
import { TypedText } from '../../src/base/model/saved_types/typed_text.ts';
import type { RowJson, RowsJson } from '../../src/server/http/api/shapes.ts';
import { call, tablePath } from '../common/api.ts';
import type { Query } from '../common/api.ts';
import { plural, size } from '../common/format.ts';
import { Choice, Dialog } from '../common/widgets.tsx';
import type { FormValues } from '../common/widgets.tsx';
import {
  csvLines,
  fileRow,
  jsonLines,
  typedCsvLines,
  typedJsonLines,
  toRecords,
} from './result_file.ts';
import { typeOfValue } from './values.ts';
import { readCell, scanOf, selectedOf } from './view.ts';
import type { View } from './view.ts';

export const PAGE_ROWS_MAX = 1000;
/** The tab holds the whole result, at several times this size. */
const RESULT_BYTES_MAX = 128 * 1024 * 1024;
const CELL_OVERHEAD_BYTES = 16;
/** The lease is renewed with each page, and ends by itself if the tab is closed. */
const PIN = { owner: 'console download', lease: 300 };

const FILES = {
  CSV: { extension: 'csv', ofCells: csvLines, ofRecords: typedCsvLines },
  'JSON lines': { extension: 'jsonl', ofCells: jsonLines, ofRecords: typedJsonLines },
};

function saveFile(name: string, extension: string, parts: BlobPart[]): void {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(parts, { type: 'application/octet-stream' }));
  link.download = `${name.replace(/[^\p{L}\p{N}.-]+/gu, '_').slice(0, 100)}.${extension}`;
  link.click();
  // The browser reads the blob after the click has returned.
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

/** Saves the bytes of a column's newest cell. Throws ApiError, and an Error if the cell is gone. */
export async function downloadCell(view: View, row: string, column: string): Promise<void> {
  const cell = await readCell(view, row, column);
  if (cell === undefined) throw new Error('The cell no longer exists.');
  const type = typeOfValue(cell.value, view.formatOf(column));
  const extension = type === 'json' ? 'json' : type === 'text' ? 'txt' : 'bin';
  saveFile(`${view.table}-${row}-${column}`, extension, [unescapedBytes(cell.value).slice()]);
}

export function DownloadDialog({
  view,
  onClose,
}: {
  view: View;
  onClose: () => void;
}): JSX.Element {
  const [kind, setKind] = useState<keyof typeof FILES>('CSV');
  const isTyped = hasCodecs(view.saved);
  const [form, setForm] = useState<'Records' | 'Cells'>(
    isTyped && (view.saved.isDeclared || view.key !== null) ? 'Records' : 'Cells',
  );
  const [progress, setProgress] = useState('');
  const download = async (_: FormValues, signal: AbortSignal): Promise<void> => {
    const rows: RowJson[] = [];
    let bytes = 0;
    for await (const page of pagesOf(view, form === 'Records', signal)) {
      for (const row of page.rows) {
        rows.push(row);
        bytes += row.row.length;
        for (const cell of row.cells) bytes += cell.value.length + CELL_OVERHEAD_BYTES;
      }
      if (bytes > RESULT_BYTES_MAX) {
        throw new Error(
          `Nothing was saved: the result is larger than ${size(RESULT_BYTES_MAX)}. ` +
            'Narrow the scan, or use cellar scan --format or cellar export.',
        );
      }
      setProgress(`${plural(rows.length, 'row')} read`);
    }
    if (signal.aborted) return;
    const { extension, ofCells, ofRecords } = FILES[kind];
    const selected = selectedOf(view).map(canonicalName);
    const isWhole = selected.length === 0 && !('filter' in scanOf(view));
    const lines =
      form === 'Cells'
        ? ofCells(rows.map((row) => fileRow(row, view.formatOf)))
        : ofRecords(
            toRecords(rows, view.schema!, isWhole),
            new TypedText(view.saved).namesOf(selected),
          );
    saveFile(view.table, extension, lines);
  };
  return (
    <Dialog title="Download the result" action="Download" onSubmit={download} onClose={onClose}>
      <p>
        The file has every page of this scan as of one time, with the newest version of each cell in{' '}
        {form === 'Cells' ? "its column's format" : "its field's type"}. Bytes that are not text are
        written as <code>\xNN</code>.
      </p>
      <Choice label="File" value={kind} options={['CSV', 'JSON lines']} onChange={setKind} />
      {isTyped && (
        <Choice label="Rows as" value={form} options={['Cells', 'Records']} onChange={setForm} />
      )}
      <p class="muted" role="status">
        {progress}
      </p>
    </Dialog>
  );
}

/** Yields all pages of the view's scan, with whole values, as of one time. Throws ApiError. */
async function* pagesOf(
  view: View,
  isTyped: boolean,
  signal: AbortSignal,
): AsyncGenerator<RowsJson> {
  const read = (query: Query): Promise<RowsJson> => {
    const scan = {
      ...scanOf(view),
      after: '',
      limit: PAGE_ROWS_MAX,
      typed: String(isTyped),
      ...query,
    };
    return call(tablePath(view.table, '/rows', scan), undefined, signal);
  };
  let page = await read({});
  // A single page is consistent by itself, and an earlier time stays as it is.
  const needsPin = page.next_after !== undefined && page.as_of === undefined;
  const pin = needsPin ? (await call<{ pin: string }>('pins', PIN)).pin : undefined;
  const asOf = pin ?? page.as_of;
  try {
    if (needsPin) page = await read({ as_of: asOf });
    yield page;
    while (page.next_after !== undefined) {
      if (needsPin) await call('pins/renew', { pin, ...PIN });
      page = await read({ as_of: asOf, after: page.next_after });
      yield page;
    }
  } finally {
    if (needsPin) await call('pins/release', { pin }).catch(() => undefined);
  }
}
