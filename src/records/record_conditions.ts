/** Turns the conditions of a typed table's `mutateRows` into those of the table beneath. */
import { familyFilter } from '../base/filter/index.ts';
import { checkSelector } from '../base/calls/selectors.ts';
import { sizeOfType } from '../base/model/saved_types/values.ts';
import {
  IllegalArgumentException,
  checkOptionNames,
  fieldTypeOf,
  requireArray,
  shown,
  splitColumn,
  toRow,
} from '../base/model/index.ts';
import type { CheckedCall, Condition } from '../base/model/index.ts';
import { booleanOf } from '../base/model/values.ts';
import type { Field, RecordSchema } from './record_schema.ts';
import { parseWhere } from './record_where.ts';
import { allOf, isPlain } from './value_filters.ts';

const ROWS_OPTIONS: ReadonlySet<string> = new Set(['conditions']);
const CONDITION_MEMBERS: ReadonlySet<string> = new Set(['row', 'where', 'exists']);

interface RowTest {
  readonly row: Uint8Array;
  /** The row must be a record, besides passing `condition`. */
  readonly needsRecord: boolean;
  readonly condition: Condition | null;
}

export const needsTransact = ({ table }: CheckedCall, what: string): Error =>
  new IllegalArgumentException(`mutateRows on table ${table} cannot ${what}: use transact`, {
    table,
  });

/** Returns the test of each condition. Throws IllegalArgumentException. */
export function parseConditions(
  call: CheckedCall,
  schema: RecordSchema,
  options: { readonly conditions?: unknown },
): RowTest[] {
  // A list or a promise has no member `conditions`, so the call would write without any.
  if (!isPlain(options)) {
    throw new IllegalArgumentException(
      `mutateRows takes its conditions as { conditions: [...] }, not ${shown(options)}`,
    );
  }
  checkOptionNames(options, ROWS_OPTIONS, 'mutateRows');
  const { conditions = [] } = options;
  requireArray(conditions, 'conditions');
  checkSelector(call, options, 'conditions', 'write without a condition');
  return Array.from(conditions, (one) => {
    const given = one as { readonly row: unknown; where?: unknown; exists?: boolean };
    checkOptionNames(given, CONDITION_MEMBERS, 'a condition');
    const row = Buffer.from(toRow(schema.row(given.row)));
    if ('exists' in given && given.exists === undefined)
      throw new IllegalArgumentException('exists must be true or false, not undefined');
    if (booleanOf('exists', given.exists, true))
      return { row, needsRecord: true, condition: matching(call, schema, given) };
    if (given.where === undefined)
      return { row, needsRecord: false, condition: absence(call, schema) };
    throw new IllegalArgumentException('A condition with exists: false takes no where');
  });
}

/** Returns the condition of a `where`; null if it tests nothing. */
function matching(
  call: CheckedCall,
  schema: RecordSchema,
  given: { where?: unknown },
): Condition | null {
  const tests = given.where === undefined ? [] : parseWhere(schema, given.where);
  if (tests.length === 0) {
    const unset = 'where' in given ? { where: given.where && [] } : {};
    checkSelector(call, unset, 'where', 'let the condition hold for any record that exists');
    return null;
  }
  // Equal documents may differ in their bytes, and only the client can decode them.
  const document = tests.find(({ keeps }) => keeps !== null)?.part.field.name;
  if (document !== undefined)
    throw needsTransact(call, `compare ${document} with an object of several properties`);
  const filters = tests.map(({ filter }) => filter);
  const [family, ...others] = new Set(tests.map(({ part }) => splitColumn(part.column).family));
  // Skip the record's other families, which may be large maps. A condition holds only if it finds
  // a cell, so one of the tested columns must be sure to exist.
  if (others.length === 0 && tests.some(({ ifAbsent }) => !ifAbsent))
    filters.unshift(familyFilter('EQUAL', family!));
  return { filter: allOf(filters) };
}

/** HBase's condition takes an empty value for an absent one, so the column must never have one. */
function absence({ table }: CheckedCall, schema: RecordSchema): Condition {
  const field = schema.alwaysRequired.find(isNeverEmpty);
  if (field !== undefined) return { column: field.column, value: null };
  throw new IllegalArgumentException(
    `mutateRows on table ${table} cannot test exists: false. That needs a declared table without a ttl, and a field that it has always required and whose value is never empty, such as a number or a date: use transact`,
    { table },
  );
}

function isNeverEmpty({ codec }: Field): boolean {
  const type = fieldTypeOf(codec);
  return type !== 'custom' && (type === 'json' || type === 'msgpack' || sizeOfType(type) !== null);
}
