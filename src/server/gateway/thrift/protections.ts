/**
 * Finds the visibility labels, authorizations and cell ACLs of a request. A connection cannot carry
 * them, and without them a cluster would show or delete cells that it should protect.
 */
import { DoNotRetryIOException } from '../../../base/model/index.ts';
import type { PortableAdmin } from '../../../base/model/index.ts';
import { BINARY, TEXT, field, list, map, optional, struct } from './codecs.ts';
import type { Codec } from './codecs.ts';
import type { Reader } from './protocols.ts';

/** HBase: VisibilityConstants#VISIBILITY_LABELS_ATTR_KEY, AccessControlConstants#OP_ATTRIBUTE_ACL. */
const PROTECTING_ATTRIBUTES: ReadonlySet<string> = new Set(['VISIBILITY', 'acl']);

/** Each request has a reader of its own. */
const protectedRequests = new WeakSet<Reader>();

function noting<T>(codec: Codec<T, never>, protects: (value: T) => boolean): Codec<T, never> {
  const read = (reader: Reader): T => {
    const value = codec.read(reader);
    if (protects(value)) protectedRequests.add(reader);
    return value;
  };
  return { ...codec, read };
}

export const ATTRIBUTE_ENTRIES: Codec<[string, Buffer][], never> = noting(
  map(TEXT, BINARY),
  (entries) => entries.some(([name, value]) => PROTECTING_ATTRIBUTES.has(name) && value.length > 0),
);

export const CELL_VISIBILITY: Codec<unknown, never> = noting(
  struct('TCellVisibility', { expression: optional(1, TEXT) }),
  ({ expression = '' }) => expression !== '',
);

export const AUTHORIZATION: Codec<unknown, never> = noting(
  struct('TAuthorization', { labels: field(1, list(TEXT), []) }),
  ({ labels }) => labels.length > 0,
);

/** Returns whether the request that `reader` has read has a protection. */
export const isProtected = (reader: Reader): boolean => protectedRequests.has(reader);

const READ_METHODS = /^(?:get|exists|scannerOpen|openScanner)/;

/**
 * Throws DoNotRetryIOException for a protected call of `method`, unless it reads a cluster without
 * labels, where authorizations change no result.
 */
export async function checkProtected(method: string, admin: PortableAdmin): Promise<void> {
  if (READ_METHODS.test(method) && !(await admin.tableExists('hbase:labels'))) return;
  throw new DoNotRetryIOException(
    "cellar gateway cannot pass visibility labels, authorizations or cell ACLs on to the cluster: send this call to HBase's own gateway",
  );
}
