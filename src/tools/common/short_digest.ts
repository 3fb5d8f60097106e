import { createHash } from 'node:crypto';

/** Returns 16 hex digits that stand for `text` in the settings of an import. */
export const shortDigest = (text: string): string =>
  createHash('sha256').update(text).digest('hex').slice(0, 16);
