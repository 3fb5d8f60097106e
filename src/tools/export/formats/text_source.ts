/** Reads the cells of a CSV or JSON lines file, as exported or as an editor has saved it again. */
import { gunzipChunks } from '../../../base/codec/index.ts';
import { CorruptionException, StoreException, type Env } from '../../../io/index.ts';
import {
  TextReader,
  announcedSeparator,
  detectDialect,
  isBlank,
  readLines,
  readRecords,
  type TextRecord,
} from '../../../base/text/index.ts';
import { chunksOf } from '../../common/checked_file.ts';
import { ExportFormatException } from '../../common/errors.ts';
import { BlockBuilder, blockOf } from './cell_block.ts';
import { PlainCsvParser } from './plain_csv.ts';
import { MessageFault } from './result_message.ts';
import {
  CSV_COLUMNS,
  CSV_HEADER,
  parseCsvFields,
  parseCsvHeader,
  parseJsonLine,
} from './text_cells.ts';

/** A value may take four characters a byte. */
const RECORD_LENGTH_MAX = 256 * 1024 * 1024;

/**
 * Yields the cells of a file as cell blocks, in order. Throws ExportFormatException naming the line,
 * UnreadableFileException for the encoding, and CorruptionException for damaged gzip.
 */
export async function* readTextCells(
  env: Env,
  format: 'jsonl' | 'csv',
  path: string,
): AsyncGenerator<Uint8Array> {
  const reader = new TextReader(unpackedChunks(env, path), { name: path });
  try {
    yield* format === 'csv' ? csvCells(reader) : jsonCells(reader);
  } finally {
    await reader.close();
  }
}

function atLine<T>(reader: TextReader, line: number, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    if (!(error instanceof MessageFault)) throw error;
    throw new ExportFormatException(`${reader.name}:${line}: ${error.message}`, { cause: error });
  }
}

async function* jsonCells(reader: TextReader): AsyncGenerator<Uint8Array> {
  for await (const lines of readLines(reader)) {
    yield blockOf(lines.map(({ line, text }) => atLine(reader, line, () => parseJsonLine(text))));
  }
}

async function* csvCells(reader: TextReader): AsyncGenerator<Uint8Array> {
  const sample = await reader.sample();
  const header = `${CSV_HEADER}\n`;
  if (sample.toString('latin1', 0, header.length) !== header) {
    yield* parseCsv(reader, sample, reader.blocks(), 0);
    return;
  }
  const [blocks, parser, cells] = [reader.blocks(), new PlainCsvParser(), new BlockBuilder()];
  let from = header.length;
  for await (const text of blocks) {
    const end = parser.parse(text, from, cells);
    from = 0;
    yield cells.take();
    if (end === text.length) continue;
    const rest = async function* (): AsyncGenerator<Buffer> {
      yield text.subarray(end);
      yield* blocks;
    };
    yield* parseCsv(reader, sample, rest(), 1 + parser.lineCount);
  }
}

/** Parses any CSV that begins with `sample`. `blocks` are its text after so many lines. */
async function* parseCsv(
  reader: TextReader,
  sample: Buffer,
  blocks: AsyncIterable<Buffer>,
  skipped: number,
): AsyncGenerator<Uint8Array> {
  // Spaces belong to the values, unless the header has them too.
  const trim = /^"?row"?[,;\t|] /im.test(sample.toString('latin1', 0, 1000));
  // Values may be full of other separators, so the header of an export settles it.
  const separator = /^"?row"?([,;\t|])/i.exec(sample.toString('latin1', 0, 10))?.[1];
  const given = { trim, quotes: true, ...(separator === undefined ? {} : { separator }) };
  const { dialect, records } = detectDialect(sample, reader.name, given);
  const { columns, firstLine } = findColumns(
    reader,
    records.filter((one) => !isBlank(one)),
  );
  const start = Math.max(firstLine, announcedSeparator(sample) === null ? 1 : 2);
  for await (const batch of readRecords(blocks, dialect, RECORD_LENGTH_MAX)) {
    const rows = batch.filter((record) => skipped + record.line >= start && !isBlank(record));
    const cells = rows.map(({ line, fields, fault }) =>
      atLine(reader, skipped + line, () => {
        if (fault !== null) throw new MessageFault(fault);
        return parseCsvFields(fields, columns);
      }),
    );
    yield blockOf(cells);
  }
}

/** Returns the order of the columns, and the first line of cells. Titles above a header are skipped. */
function findColumns(
  reader: TextReader,
  records: readonly TextRecord[],
): { columns: readonly string[]; firstLine: number } {
  const isCell = ({ fields }: TextRecord): boolean => /^\s*\d+\s*$/.test(fields[3] ?? '');
  for (const record of records) {
    if (isCell(record)) break;
    const columns = atLine(reader, record.line, () => parseCsvHeader(record.fields));
    if (columns !== null) return { columns, firstLine: record.line + 1 };
  }
  const [first] = records;
  if (first === undefined || isCell(first)) return { columns: CSV_COLUMNS, firstLine: 1 };
  throw new ExportFormatException(
    `${reader.name}:${first.line}: this is neither a cell nor the header ${CSV_HEADER}; ` +
      '`cellar load` reads files with a row a line',
  );
}

async function* unpackedChunks(env: Env, path: string): AsyncGenerator<Uint8Array> {
  const chunks = chunksOf(env, path);
  if (!/\.gz$/i.test(path)) {
    yield* chunks;
    return;
  }
  try {
    yield* gunzipChunks(chunks);
  } catch (cause) {
    if (cause instanceof StoreException) throw cause;
    throw new CorruptionException(`the file is cut off or damaged (${String(cause)})`, path, 0, {
      cause,
    });
  }
}
