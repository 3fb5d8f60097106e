/** The state that all views of one typed table share. */
import type { ExpiryRule } from './expiry/expiry_rule.ts';
import type { KnownIndexes } from './indexes/known_indexes.ts';
import type { LapsedFields } from './lapsed_fields.ts';
import { RecordReads } from './record_reads.ts';
import type { RecordSchema } from './record_schema.ts';
import { RecordWrites } from './record_writes.ts';

/** The state that `declareTable` gives a handle. */
interface Declared {
  /** On Apache HBase, the gets of a transaction take no filter. */
  readonly isOnHBase: boolean;
  /** Null for a table that was not declared. */
  readonly indexes: KnownIndexes | null;
  /** Null if each value expires alone. */
  readonly expiry: ExpiryRule | null;
  readonly lapsed: LapsedFields | null;
}

export interface Records extends Declared {
  readonly schema: RecordSchema;
  readonly reads: RecordReads;
  readonly writes: RecordWrites;
}

const UNDECLARED: Declared = { isOnHBase: false, indexes: null, expiry: null, lapsed: null };

export const recordsOf = (schema: RecordSchema, declared: Declared = UNDECLARED): Records => ({
  schema,
  reads: new RecordReads(schema),
  writes: new RecordWrites(schema, declared.expiry, declared.lapsed),
  ...declared,
});
