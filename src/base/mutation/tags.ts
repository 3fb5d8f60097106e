/** Limits on the tags that a caller's cell may carry. */
import { TAG_TTL, putU32, u16, u32 } from '../cell/index.ts';

/** Bytes of the tag that history files add to a cell (region/drop_tag.ts). */
export const DROP_TAG_SIZE = 11;
/** Bytes of tags beside which this one still fits. */
const OWN_TAGS_LENGTH_MAX: number = 0xffff - DROP_TAG_SIZE;

/**
 * Why a cell with these tags, which are whole, cannot be stored; null if it can. A TTL's tag has 8 bytes: who reads it later does
 * not ask. The history needs room for its own.
 */
export function ownTagsFault(buf: Uint8Array, tagsAt: number, tagsLength: number): string | null {
  if (tagsLength > OWN_TAGS_LENGTH_MAX) return 'too many tags';
  for (let at = tagsAt; at < tagsAt + tagsLength; at += 2 + u16(buf, at)) {
    if (buf[at + 2] === TAG_TTL && u16(buf, at) !== 9) return 'a TTL tag has another length than 9';
  }
  return null;
}

/** Returns the milliseconds of the first TTL tag among these tags, or null if there is none. */
export function findTtl(buf: Uint8Array, tagsAt: number, tagsLength: number): number | null {
  for (let at = tagsAt; at + 3 <= tagsAt + tagsLength; at += 2 + u16(buf, at)) {
    if (buf[at + 2] !== TAG_TTL || u16(buf, at) !== 9) continue;
    return u32(buf, at + 3) * 0x100000000 + u32(buf, at + 7);
  }
  return null;
}

/** As `findTtl`, but returns 0 if there is none, as mutations have it. */
export function ttlOfTags(buf: Uint8Array, tagsAt: number, tagsLength: number): number {
  return findTtl(buf, tagsAt, tagsLength) ?? 0;
}

/** Returns encoded tags that consist of one TTL tag. */
export function ttlTags(ttlMs: number): Uint8Array {
  const tags = Uint8Array.of(0, 9, TAG_TTL, 0, 0, 0, 0, 0, 0, 0, 0);
  putU32(tags, 3, Math.floor(ttlMs / 0x100000000));
  putU32(tags, 7, ttlMs % 0x100000000);
  return tags;
}

/** HBase: TagType.MOB_REFERENCE_TAG_TYPE. */
const TAG_MOB_REFERENCE = 5;

/** Whether the tags, which are whole, say that the cell's value only names a MOB file. */
export function hasMobReference(buf: Uint8Array, tagsAt: number, tagsLength: number): boolean {
  for (let at = tagsAt; at < tagsAt + tagsLength; at += 2 + u16(buf, at)) {
    if (buf[at + 2] === TAG_MOB_REFERENCE) return true;
  }
  return false;
}
