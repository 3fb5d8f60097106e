/** Conditions such as `temp > -5`, of the commands and the HTTP API, by a table's saved types. */
import { fromStringBinary } from '../base/cell/index.ts';
import { singleColumnValueExcludeFilter } from '../base/filter/index.ts';
import {
  canonicalName,
  closest,
  codecs,
  encodeShown,
  familyOfName,
  fieldTypeIn,
  findQualified,
  isOrder,
  normalizeRead,
  rangesOf,
  shownTypeOf,
  splitColumn,
  splitParts,
  typeOfColumn,
} from '../base/model/index.ts';
import type {
  ByteRanges,
  FieldType,
  Relation,
  SavedTypes,
  ScanOptions,
} from '../base/model/index.ts';
import { parseExactJson } from '../base/text/index.ts';
import { selects } from '../base/mutation/index.ts';
import {
  ANY_VALUE,
  NO_VALUE,
  hasSeveralProperties,
  passesIfAbsent,
  prefixRanges,
  rangeFilter,
  withFilters,
} from './value_filters.ts';

const CONDITION = /^\s*(!?)\s*(.+?)\s*(?:(<=|>=|!=|\^=|==?|<|>|\sin\s(?=\s*\[))\s*(.*?)\s*)?$/s;

/** Returns the scan with the conditions as filters. Throws RangeError and IllegalArgumentException. */
export function withConditions(
  scan: ScanOptions,
  conditions: readonly string[],
  saved: SavedTypes,
): ScanOptions {
  const tests = conditions.map((text) => {
    try {
      return parseCondition(text, saved);
    } catch (cause) {
      throw new RangeError(`where '${text}': ${(cause as Error).message}`, { cause });
    }
  });
  const filters = tests.map(({ name, column, ranges }) =>
    rangeFilter(column, ranges, passesIfAbsent(ranges, saved.defaults.get(name) ?? null)),
  );
  // A filter sees only the columns that are read, so further tested ones are read and left out.
  const { families } = normalizeRead({
    columns: scan.columns ?? [],
    families: scan.families ?? [],
  });
  const added = tests
    .map((one) => one.column)
    .filter((one) => !selects(families, splitColumn(one)));
  for (const column of added)
    filters.push(singleColumnValueExcludeFilter(column, 'GREATER_OR_EQUAL', ''));
  const columns = added.length === 0 ? {} : { columns: [...(scan.columns ?? []), ...added] };
  return withFilters({ ...scan, ...columns }, filters);
}

function parseCondition(
  text: string,
  saved: SavedTypes,
): { name: string; column: readonly [string, Uint8Array]; ranges: ByteRanges } {
  const [, not, given = '', operator, operand = ''] = CONDITION.exec(text) ?? [];
  const name = findColumn(given, saved);
  const family = familyOfName(name);
  const column = [family, fromStringBinary(name.slice(family.length + 1))] as const;
  const type = fieldTypeIn(saved, name) ?? typeOfColumn(saved.columns, name);
  if (type === undefined) throw new RangeError(`${name} has no type: set one with cellar types`);
  if (operator === undefined) return { name, column, ranges: not === '' ? ANY_VALUE : NO_VALUE };
  if (not !== '') throw new RangeError('! stands only before a name alone');
  return { name, column, ranges: toRanges(type, operator.trim().replace('==', '='), operand) };
}

function findColumn(given: string, { fields, maps, columns }: SavedTypes): string {
  if (given.includes(':')) {
    const name = canonicalName(given);
    // Any text may be a key of a map, so `m:k is null` would ask for a value of that key.
    if (!/\s/.test(given) || fields.has(name) || columns.has(name)) return name;
    throw new RangeError(`'${given}' has an unknown operator, or a space: write that as \\x20`);
  }
  if (maps.has(given)) throw new RangeError(`it is a map: name one key, as ${given}:KEY`);
  const typed = [...new Set([...fields.keys(), ...columns.keys()])].filter((one) =>
    one.includes(':'),
  );
  const found = findQualified(given, typed);
  if (found.length === 1) return found[0]!;
  if (found.length > 1) throw new RangeError(`${given} may be ${found.join(' or ')}`);
  const hint = closest(
    given,
    typed.map((one) => one.slice(one.indexOf(':') + 1)),
  );
  throw new RangeError(
    `the table has no field '${given}'${hint ? ` (did you mean ${hint}?)` : ''}`,
  );
}

function toRanges(type: FieldType, operator: string, operand: string): ByteRanges {
  const shown = shownTypeOf(type);
  const isDocument = type === 'json' || type === 'msgpack';
  if (isOrder(operator) && (isDocument || type === 'boolean' || type === 'custom'))
    throw new RangeError(`${type} has no order`);
  if (operator === '^=' && !['text', 'binary', 'hex'].includes(type))
    throw new RangeError('only text and bytes have a prefix');
  const values = isDocument
    ? encodeDocuments(type, operator === 'in' ? operand : `[${operand}]`)
    : wordsOf(operand, operator === 'in').map((word) =>
        type === 'text' ? fromStringBinary(word) : encodeShown(word, shown),
      );
  if (operator === '^=') return prefixRanges(values[0]!);
  const relation = operator === 'in' ? '=' : (operator as Relation);
  return values.flatMap((value) => rangesOf(shown, relation, value));
}

/** `owner = ada and temp > 5` must not pass for a comparison with one text. */
function wordsOf(operand: string, isList: boolean): string[] {
  const unquoted = operand.replaceAll(/"(?:[^"\\]|\\.)*"/g, '');
  if (operand !== '' && !/[<>=]|(?:^|[[,]\s*)'|\s(?:and|or|&&|\|\|)\s/i.test(unquoted)) {
    if (!isList && !operand.includes('"')) return [operand];
    const words = splitParts(isList ? operand : `[${operand}]`);
    if (isList || words.length === 1) return words;
  }
  throw new RangeError('give each condition its own where, and such a text as a JSON string');
}

function encodeDocuments(type: 'json' | 'msgpack', list: string): Uint8Array[] {
  const documents = parseExactJson(list, 'refuse') as unknown[];
  if (documents.some(hasSeveralProperties))
    throw new RangeError('a filter cannot compare an object with several properties');
  return documents.map((one) => codecs[type]().encode(one));
}
