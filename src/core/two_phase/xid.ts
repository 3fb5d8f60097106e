/** The mapping between XA's xids and transaction labels: `xa:<format>:<gtrid>:<bqual>`. */
import { XaException } from '../../base/model/index.ts';
import type { Xid } from '../../base/model/index.ts';

export const XID_LABEL_PREFIX = 'xa:';
/** An xid has no namespace, so every branch lives in this one. */
export const XID_NAMESPACE = 'default';

const HEX = /^(?:[0-9a-f]{2}){0,64}$/;
const LABEL = /^xa:(0|-?[1-9]\d*):((?:[0-9a-f]{2}){1,64}):((?:[0-9a-f]{2}){0,64})$/;
const NULL_XID_FORMAT = -1;

const isFormat = (format: number): boolean => (format | 0) === format && format !== NULL_XID_FORMAT;

/** Returns the label of the xid's transaction. Throws XAER_INVAL for a malformed or null xid. */
export function labelOfXid({ format, gtrid, bqual }: Xid): string {
  const isHex = (text: unknown): boolean => typeof text === 'string' && HEX.test(text);
  const hasFormat = typeof format === 'number' && isFormat(format);
  if (!hasFormat || !isHex(gtrid) || !isHex(bqual) || gtrid === '') {
    throw new XaException(
      'XAER_INVAL',
      'invalid xid: format is a 32-bit integer other than -1, gtrid is 1 to 64 bytes and bqual 0 to 64 bytes in hex digits',
    );
  }
  return `${XID_LABEL_PREFIX}${format}:${gtrid}:${bqual}`;
}

/** Returns the xid that the label stands for, or null for any other label. */
export function xidOfLabel(label: string): Xid | null {
  const match = LABEL.exec(label);
  if (match === null || !isFormat(Number(match[1]))) return null;
  return { format: Number(match[1]), gtrid: match[2]!, bqual: match[3]! };
}

/** Returns whether the transaction of this name is an XA branch. */
export function isXaBranch(name: { readonly namespace: string; readonly label: string }): boolean {
  return name.namespace === XID_NAMESPACE && xidOfLabel(name.label) !== null;
}
