/** The state that all views of one typed table share. */
import type { DescribedPolicies, RecordKind } from '../base/calls/index.ts';
import {
  RecordNotFoundException,
  toArgumentBytes,
  toRow,
  type Bytes,
} from '../base/model/index.ts';
import { preparedSpecOf } from '../base/model/read_spec.ts';
import { shownRecord } from '../base/model/shown_keys.ts';
import { ownRow } from '../base/mutation/index.ts';
import type { ExpiryRule } from './expiry/expiry_rule.ts';
import type { KnownIndexes } from './indexes/known_indexes.ts';
import { RecordPresence, columnOfSavedName } from './record_presence.ts';
import { RecordReads } from './record_reads.ts';
import type { RecordSchema } from './record_schema.ts';
import { RecordWrites } from './record_writes.ts';

/** The state that `declareTable` gives a handle. */
interface Declared {
  /** On Apache HBase, the gets of a transaction take no filter. */
  readonly isOnHBase: boolean;
  /** On Apache HBase, the age at which a value expires. A Cellar store, for null, checks a `ts` itself. */
  readonly lifeMs: number | null;
  /** Null for a table that was not declared. */
  readonly indexes: KnownIndexes | null;
  /** Null if each value expires alone. */
  readonly expiry: ExpiryRule | null;
  /** The declaration has neither `expiry` nor `ttl: 'keep'`, and the table has saved no expiry. */
  readonly omitsExpiry: boolean;
  /** The result of `neededColumns`. */
  readonly needed: readonly string[];
  /** The result of `lateFields`. */
  readonly late: readonly string[];
  /** Has the split policy, for a table that does not know its own. */
  readonly policies: DescribedPolicies | null;
}

export interface Records extends Declared {
  readonly schema: RecordSchema;
  readonly reads: RecordReads;
  readonly writes: RecordWrites;
  /** Null if a column's name is invalid. That fails only the reads that select it. */
  readonly kind: RecordKind | null;
  /** A needed field that the declaration leaves out. If there is one, no write creates a record. */
  readonly omitted: string | null;
  /** How a write finds its record: as `schema.presence` and `kind` do, or else by `needed`. */
  readonly presence: RecordPresence;
  readonly writeKind: RecordKind | null;
  /** Whether an increment needs an existing record. */
  readonly guardsIncrement: boolean;
  /** Returns the maker of the error for an absent record. The caller may reuse the row's bytes. */
  readonly notFound: (row: Bytes) => () => Error;
}

const UNDECLARED: Declared = {
  isOnHBase: false,
  lifeMs: null,
  indexes: null,
  expiry: null,
  omitsExpiry: false,
  needed: [],
  late: [],
  policies: null,
};

export function recordsOf(schema: RecordSchema, declared: Declared = UNDECLARED): Records {
  const { needed, late } = declared;
  const reads = new RecordReads(schema);
  const writes = new RecordWrites(schema, declared.expiry, declared.omitsExpiry);
  const column = needed.find((one) => !schema.columns.includes(one));
  const omitted = column?.slice(column.indexOf(':') + 1) ?? null;
  const marks = needed.filter((one) => !late.map(columnOfSavedName).includes(one));
  const columns = marks.length > 0 ? marks : [...new Set([...needed, ...schema.columns])];
  const presence = omitted === null ? schema.presence : new RecordPresence(marks, columns);
  const refusal = (row: Bytes): Error =>
    new RecordNotFoundException(
      `Cannot change record ${shownRecord(schema.table, toRow(row))}: it does not exist. ${remedyFor(omitted)}`,
    );
  const spec = preparedSpecOf(schema.columns);
  const kind: RecordKind | null = spec
    ? {
        test: schema.presence.test,
        spec,
        decode: reads.plan(undefined).decoder.toValues,
        ownRow: schema.key === undefined ? ownRow : toRow,
        refusal,
      }
    : null;
  return {
    schema,
    reads,
    writes,
    kind,
    omitted,
    presence,
    writeKind: omitted === null ? kind : kind && { ...kind, test: presence.test },
    guardsIncrement: omitted !== null || schema.required.length > 0,
    notFound(row) {
      const key = typeof row === 'string' ? row : Buffer.from(toArgumentBytes(row, 'Row'));
      return () => refusal(key);
    },
    ...declared,
  };
}

/** Returns how to create a record, as a sentence. */
export const remedyFor = (omitted: string | null): string =>
  omitted === null
    ? 'To create it, use put'
    : `This declaration cannot create it, because it leaves out the required field ${omitted}. Declare that field too: as required or, to stop requiring it, as optional`;
