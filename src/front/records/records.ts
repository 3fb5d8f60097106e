/** The state that all views of one typed table share. */
import type { KnownIndexes } from '../indexes/known_indexes.ts';
import { RecordReads } from './record_reads.ts';
import type { RecordSchema } from './record_schema.ts';
import { RecordWrites } from './record_writes.ts';

export interface Records {
  readonly schema: RecordSchema;
  readonly reads: RecordReads;
  readonly writes: RecordWrites;
  /** On Apache HBase, the gets of a transaction take no filter. */
  readonly isOnHBase: boolean;
  /** Null for a table that was not declared. */
  readonly indexes: KnownIndexes | null;
}

export const recordsOf = (
  schema: RecordSchema,
  isOnHBase: boolean = false,
  indexes: KnownIndexes | null = null,
): Records => ({
  schema,
  reads: new RecordReads(schema),
  writes: new RecordWrites(schema),
  isOnHBase,
  indexes,
});
