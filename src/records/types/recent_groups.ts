/**
 * Caches the group of a fold by the bytes of the group's name (groups.ts). On a hit, a row needs
 * neither a string of that name nor a lookup in a `Map`. A slot belongs to one `Groups`, and holds
 * a group and its name, padded with zeros. No name of a fold begins with another, so the padding
 * cannot make two equal.
 */
const SLOT_BITS = 12;
const NAME_WORDS_MAX = 10;
const SLOT_WORDS = 1 + NAME_WORDS_MAX;
/** Doubles, since ids must never repeat. */
const OWNERS = new Float64Array(1 << SLOT_BITS);
const SLOTS = new Int32Array(SLOT_WORDS << SLOT_BITS);

/** Returns the group of the name `words[0, end)`, or -1. It overwrites the four bytes after it. */
export function recallGroup(owner: number, words: DataView, end: number): number {
  if (end > 4 * NAME_WORDS_MAX) return -1;
  words.setInt32(end, 0);
  const slot = slotOf(words, end);
  if (OWNERS[slot] !== owner) return -1;
  for (let at = 0, i = SLOT_WORDS * slot + 1; at < end; at += 4, i++)
    if (SLOTS[i] !== words.getInt32(at, true)) return -1;
  return SLOTS[SLOT_WORDS * slot]!;
}

/** Call it after `recallGroup`, with the same name. */
export function rememberGroup(owner: number, words: DataView, end: number, group: number): void {
  if (end > 4 * NAME_WORDS_MAX) return;
  const slot = slotOf(words, end);
  OWNERS[slot] = owner;
  SLOTS[SLOT_WORDS * slot] = group;
  for (let at = 0, i = SLOT_WORDS * slot + 1; i < SLOT_WORDS * (slot + 1); at += 4, i++)
    SLOTS[i] = at < end ? words.getInt32(at, true) : 0;
}

function slotOf(words: DataView, end: number): number {
  let hash = 0;
  for (let at = 0; at < end; at += 4)
    hash = Math.imul(hash ^ (hash >>> 15) ^ words.getInt32(at, true), 0x9e3779b1);
  return hash >>> (32 - SLOT_BITS);
}
