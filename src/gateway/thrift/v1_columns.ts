/** The arguments that Thrift 1's reads and writes share. */
import { BINARY, TEXT, decoded, field } from './codecs.ts';
import type { Codec, Field } from './codecs.ts';
import { ATTRIBUTES, NO_ATTRIBUTES } from './operations.ts';
import type { Attributes, ColumnName } from './operations.ts';

const COLON = 0x3a;

/** `family:qualifier`. `f` is the whole family, and `f:` its column with the empty qualifier. */
export const COLUMN: Codec<ColumnName, never> = decoded(BINARY, (name) => {
  const colon = name.indexOf(COLON);
  if (colon < 0) return { family: name.toString(), qualifier: null };
  return { family: name.toString('utf8', 0, colon), qualifier: name.subarray(colon + 1) };
});

/** The first argument of most methods. */
export const table: Field<string, string> = field(1, TEXT);
/** The second argument of the methods on one row. */
export const row: Field<Buffer, Uint8Array> = field(2, BINARY);

/** The last argument of most methods. */
export const attributesAt = (id: number): Field<Attributes, never> =>
  field(id, ATTRIBUTES, NO_ATTRIBUTES);
