/** The state that all views of one typed table share. */
import type { DescribedPolicies, RecordKind } from '../front/index.ts';
import { toRow } from '../model/index.ts';
import { preparedSpecOf } from '../model/read_spec.ts';
import { ownRow } from '../mutation/index.ts';
import type { ExpiryRule } from './expiry/expiry_rule.ts';
import type { KnownIndexes } from './indexes/known_indexes.ts';
import type { LapsedFields } from './lapsed_fields.ts';
import { RecordReads } from './record_reads.ts';
import type { RecordSchema } from './record_schema.ts';
import { RecordWrites, recordNotFound } from './record_writes.ts';

/** The state that `declareTable` gives a handle. */
interface Declared {
  /** On Apache HBase, the gets of a transaction take no filter. */
  readonly isOnHBase: boolean;
  /** Null for a table that was not declared. */
  readonly indexes: KnownIndexes | null;
  /** Null if each value expires alone. */
  readonly expiry: ExpiryRule | null;
  readonly lapsed: LapsedFields | null;
  /** Has the split policy, for a table that does not know its own. */
  readonly policies: DescribedPolicies | null;
}

export interface Records extends Declared {
  readonly schema: RecordSchema;
  readonly reads: RecordReads;
  readonly writes: RecordWrites;
  /** Null if a column's name is invalid. That fails only the reads that select it. */
  readonly kind: RecordKind | null;
}

const UNDECLARED: Declared = {
  isOnHBase: false,
  indexes: null,
  expiry: null,
  lapsed: null,
  policies: null,
};

export function recordsOf(schema: RecordSchema, declared: Declared = UNDECLARED): Records {
  const reads = new RecordReads(schema);
  const writes = new RecordWrites(schema, declared.expiry, declared.lapsed);
  const spec = preparedSpecOf(schema.columns);
  const kind: RecordKind | undefined = spec && {
    test: schema.presence.test,
    spec,
    decode: reads.plan(undefined).decoder.toValues,
    ownRow: schema.key === undefined ? ownRow : toRow,
    refusal: (row) => recordNotFound(schema.table, row),
  };
  return { schema, reads, writes, kind: kind ?? null, ...declared };
}
