/** `cellar load` of a CSV or TSV file whose header names the columns. */
import { IllegalArgumentException, TYPED_KEY } from '../../base/model/index.ts';
import {
  UnreadableFileException,
  detectDialect,
  isBlank,
  sampleAs,
} from '../../base/text/index.ts';
import type { TextReader, TextRecord } from '../../base/text/index.ts';
import { findHeaderRow, readRows, repeatsHeader } from './header_row.ts';
import { NamedRows, type NamedLine } from './named_fields.ts';
import { givenDialect, loadLine } from './plan.ts';
import type { FileFlags, LoadContext, LoadLine, LoadPlan } from './plan.ts';
import { isDump } from './typed_fields.ts';

const DUMP_DIALECT = {
  separator: ',',
  quotes: true,
  trim: false,
  crEndsLine: true,
  charset: 'utf8',
} as const;

/** Returns whether this is what `scan --typed` writes for an empty text, or for a formula. */
const hasScanEscape = (field: string): boolean =>
  field === '""' || (field !== '' && field[0] === '\\' && /^\\x(?:2B|2D|3D|40)/.test(field));

/** Detects the dialect and the header, and returns a pass. Throws UnreadableFileException. */
export function planHeader(
  reader: TextReader,
  sample: Buffer,
  given: FileFlags,
  context: LoadContext,
  warn: (message: string) => void,
): LoadPlan {
  // The stored bytes in a file of `scan` could mislead the detection.
  const [first] = sampleAs(sample, DUMP_DIALECT).records;
  const isScanned = first?.line === 1 && isDump(first.fields, context.saved);
  // A program that has put every field in quotes has lost which of the empty ones are values.
  const marksEmpty =
    isScanned && given.skipEmpty !== true && sample.toString('latin1', 0, 4) === 'row,';
  const flags = isScanned ? { separator: ',', headerLine: 1, trim: false, ...given } : given;
  const sampled = detectDialect(sample, reader.name, givenDialect(flags));
  const header = findHeaderRow(sampled, reader.name, flags);
  const names = columnNames(header, reader.name);
  const { dialect } = sampled;
  const source = { name: reader.name, names, separator: dialect.separator };
  const rows = new NamedRows(source, flags, context);
  const positions = names.map((name) => name || null);
  let isLiteral = flags.typed === true && !rows.hasEscapes;
  const isData = (record: TextRecord): boolean =>
    record.line > header.line &&
    // In a dump, a key may be a space.
    !(isBlank(record) && (!isScanned || record.fields.join('') === '')) &&
    !repeatsHeader(header, record, reader.name);
  const convert = (record: TextRecord): LoadLine => {
    const { line, fields, fault } = record;
    if (fault !== null) return { line, fault: `${fault}; if quotes are text, give --no-quotes` };
    const escaped = isLiteral ? fields.find(hasScanEscape) : undefined;
    if (escaped !== undefined) {
      isLiteral = false;
      const remedy = `if scan --typed wrote the file, name its key ${TYPED_KEY} and load it again`;
      warn(`${reader.name}:${line}: '${escaped.slice(0, 40)}' is stored as it stands; ${remedy}`);
    }
    const empties = marksEmpty ? record.quotedEmpty : undefined;
    return loadLine(line, () => rows.toPut(nameFields(fields, empties, positions, flags), line));
  };
  async function* lines(): AsyncGenerator<LoadLine[]> {
    yield* readRows(reader, { dialect, width: header.fields.length, flags }, isData, convert);
    rows.checkTypes(reader.name);
  }
  return {
    lines: lines(),
    types: () => rows.types,
    detected: () => ({
      format: 'delimited',
      encoding: reader.encoding,
      separator: dialect.separator,
      quotes: dialect.quotes,
      headerLine: header.line,
      key: rows.key,
      columns: rows.columns,
    }),
  };
}

/** Returns the header's names, without the empty ones at its end. */
function columnNames({ line, fields }: TextRecord, file: string): string[] {
  const names = fields.map((field, i) => field.trim() || (i === 0 ? '(first column)' : ''));
  while (names.at(-1) === '') names.pop();
  const twice = names.find((name, i) => name !== '' && names.indexOf(name) < i);
  if (twice !== undefined) {
    throw new UnreadableFileException(
      `${file}:${line}: the header has '${twice}' twice; rename one, or give --columns`,
    );
  }
  if (names.join(',').startsWith('row,family,qualifier,ts,type,value')) {
    throw new UnreadableFileException(
      `${file} holds cells of \`cellar export\`: use \`cellar import\``,
    );
  }
  return names;
}

function nameFields(
  fields: readonly string[],
  empties: NamedLine['empties'],
  names: NamedLine['names'],
  flags: FileFlags,
): NamedLine {
  const counts = (): string => `${fields.length} field(s), but the header has ${names.length}`;
  if (fields.length < names.length && flags.ragged !== true) {
    throw new IllegalArgumentException(`${counts()}; --ragged accepts lines that end early`);
  }
  const stray = fields.findIndex((field, at) => typeof names[at] !== 'string' && field !== '');
  if (stray >= 0) {
    throw new IllegalArgumentException(
      stray >= names.length
        ? `${counts()}; a value with the separator in it needs quotes`
        : `field ${stray + 1} has a value, but no name in the header`,
    );
  }
  return {
    names: fields.length < names.length ? names.slice(0, fields.length) : names,
    texts: fields,
    empties,
  };
}
