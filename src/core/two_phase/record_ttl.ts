/** Gives the puts of a load the `ttl` of a table whose records expire as a whole. */
import {
  LATEST,
  TIMESTAMP_SIZE,
  TYPE_DELETE_COLUMN,
  TYPE_PUT,
  putU16,
  putU32,
  tagsAtOf,
  timestampAt,
  u64,
} from '../../base/cell/index.ts';
import { mapsOfFamily, readSavedTypes } from '../../base/model/index.ts';
import { findTtl, limitedSizeAt, ttlTags } from '../../base/mutation/index.ts';
import type { MutationBuffer } from '../../storage/region/index.ts';
import type { TableState } from '../engine/index.ts';

export class RecordTtl {
  readonly #tag: Uint8Array;
  /** By index of the family. */
  readonly #isOfRecord: readonly boolean[];

  /** Returns null unless the table has `expiry: 'record'` and a `ttl`. */
  static of({ schema, families }: TableState): RecordTtl | null {
    const saved = readSavedTypes(schema);
    if (saved.expiry === null || saved.expiry.ttlMs === Infinity) return null;
    const { family, ttlMs } = saved.expiry;
    const names = [family, ...mapsOfFamily(saved, family)];
    return new RecordTtl(
      ttlMs,
      families.map(({ settings }) => names.includes(settings.name)),
    );
  }

  private constructor(ttlMs: number, isOfRecord: readonly boolean[]) {
    this.#tag = ttlTags(ttlMs);
    this.#isOfRecord = isOfRecord;
  }

  /**
   * As `MutationBuffer#addKeyValue`, but a put of a record's value gets the `ttl` unless it has one.
   * A delete precedes it, because an older value may have a later deadline, and would return.
   */
  add(buffer: MutationBuffer, family: number, buf: Uint8Array, at: number, length: number): void {
    const [stampAt, tagsAt, end] = [timestampAt(buf, at), tagsAtOf(buf, at), at + length];
    const isPut = buf[stampAt + TIMESTAMP_SIZE] === TYPE_PUT;
    if (!isPut || !this.#isOfRecord[family] || findTtl(buf, tagsAt, end - tagsAt) !== null)
      return buffer.addKeyValue(family, buf, at, length);
    if (u64(buf, stampAt) === LATEST) {
      const marker = Buffer.from(buf.subarray(at, stampAt + TIMESTAMP_SIZE + 1));
      putU32(marker, 4, 0);
      marker[marker.length - 1] = TYPE_DELETE_COLUMN;
      buffer.addKeyValue(family, marker, 0, marker.length);
    }
    const size = limitedSizeAt(buf, at);
    const tags = [this.#tag, buf.subarray(tagsAt, end)];
    const put = Buffer.concat([buf.subarray(at, at + size), new Uint8Array(2), ...tags]);
    putU16(put, size, put.length - size - 2);
    buffer.addKeyValue(family, put, 0, put.length);
  }
}
