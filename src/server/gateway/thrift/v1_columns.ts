/** The arguments that Thrift 1's reads and writes share. */
import { COLON } from './cells.ts';
import { BINARY, TEXT, decoded, field } from './codecs.ts';
import type { Codec, Field } from './codecs.ts';
import { ATTRIBUTES, NO_ATTRIBUTES } from './operations.ts';
import type { Attributes, ColumnName } from './operations.ts';

/** Up to this length, a loop decodes a family faster than a native call does. */
const SHORT_FAMILY_MAX = 8;

/** `family:qualifier`. `f` is the whole family, and `f:` its column with the empty qualifier. */
export const COLUMN: Codec<ColumnName, never> = decoded(BINARY, (name) => {
  let family = '';
  let at = 0;
  for (
    ;
    at < SHORT_FAMILY_MAX && at < name.length && name[at] !== COLON && name[at]! < 0x80;
    at++
  ) {
    family += String.fromCharCode(name[at]!);
  }
  if (name[at] !== COLON) {
    at = name.indexOf(COLON);
    if (at < 0) return { family: name.toString(), qualifier: null };
    family = name.toString('utf8', 0, at);
  }
  return { family, qualifier: name.subarray(at + 1) };
});

/** The first argument of most methods. */
export const table: Field<string, string> = field(1, TEXT);
/** The second argument of the methods on one row. */
export const row: Field<Buffer, Uint8Array> = field(2, BINARY);

/** The last argument of most methods. */
export const attributesAt = (id: number): Field<Attributes, never> =>
  field(id, ATTRIBUTES, NO_ATTRIBUTES);
