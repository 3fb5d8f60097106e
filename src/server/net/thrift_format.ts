/** Detects a Thrift client's protocol and transport from its first bytes. */

export interface WireFormat {
  readonly protocol: 'binary' | 'compact';
  /** Whether each message follows its length. */
  readonly isFramed: boolean;
}

/** `detectFormat` decides within this many bytes. Every request is longer. */
export const FORMAT_HEAD_SIZE = 8;
/** On the wire: the first byte of a message in each protocol. */
export const COMPACT_MARK = 0x82;
const BINARY_MARK = 0x80;
const METHOD_LENGTH_MAX = 64;

/** Returns the format of a connection that starts with `head`, or null if it is not Thrift. */
export function detectFormat(head: Buffer): WireFormat | null {
  for (const at of [0, 4]) {
    const isFramed = at > 0;
    if (head[at] === BINARY_MARK && head[at + 1] === 1) return { protocol: 'binary', isFramed };
    if (head[at] === COMPACT_MARK && (head[at + 1]! & 0x1f) === 1) {
      return { protocol: 'compact', isFramed };
    }
  }
  // The old binary header starts with the method's name. ZooKeeper has zeros after its length.
  const isNameLength = (length: number): boolean => length > 0 && length <= METHOD_LENGTH_MAX;
  if (isNameLength(head.readInt32BE(0)) && /^[a-z]/.test(head.toString('latin1', 4, 5))) {
    return { protocol: 'binary', isFramed: false };
  }
  const isFrame = head[0] === 0 && isNameLength(head.readInt32BE(4));
  return isFrame ? { protocol: 'binary', isFramed: true } : null;
}
