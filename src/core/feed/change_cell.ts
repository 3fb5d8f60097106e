/** Decodes a KeyValue into the `ChangeCell` that a consumer of the change feed gets. */
import {
  KEY_AT,
  ROW_AT,
  TIMESTAMP_SIZE,
  TYPE_DELETE,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  timestampAt,
  u16,
  u32,
  u64,
} from '../../base/cell/index.ts';
import type { ChangeCell, ChangeType } from '../../base/model/change.ts';
import { findTtl } from '../../base/mutation/index.ts';

/** The KeyValue at `at` as a change, copied. */
export function changeCell(
  buf: Uint8Array,
  at: number,
  length: number,
  table: string,
  family: string,
): ChangeCell {
  const rowLength = u16(buf, at + KEY_AT);
  const rowEnd = at + ROW_AT + rowLength;
  const qualifierAt = rowEnd + 1 + buf[rowEnd]!;
  const stampAt = timestampAt(buf, at);
  const valueAt = at + KEY_AT + u32(buf, at);
  const valueEnd = valueAt + u32(buf, at + 4);
  const tagsAt = valueEnd + 2;
  const slice = (from: number, to: number): Uint8Array =>
    Uint8Array.prototype.slice.call(buf, from, to);
  return {
    table,
    row: slice(at + ROW_AT, rowEnd),
    family,
    qualifier: slice(qualifierAt, stampAt),
    type: typeName(buf[stampAt + TIMESTAMP_SIZE]!),
    ts: u64(buf, stampAt),
    value: slice(valueAt, valueEnd),
    ttl: findTtl(buf, tagsAt, at + length - tagsAt),
  };
}

function typeName(type: number): ChangeType {
  switch (type) {
    case TYPE_PUT:
      return 'Put';
    case TYPE_DELETE:
      return 'Delete';
    case TYPE_DELETE_COLUMN:
      return 'DeleteColumn';
    case TYPE_DELETE_FAMILY:
      return 'DeleteFamily';
    case TYPE_DELETE_FAMILY_VERSION:
      return 'DeleteFamilyVersion';
    default:
      return 'Put';
  }
}
