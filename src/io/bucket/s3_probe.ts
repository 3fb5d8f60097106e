/** Finds out whether a server honors conditional writes, and how it wants an ETag in `If-Match`. */
import { BucketException } from './bucket.ts';

/** HTTP quotes an ETag, but Ceph's gateway matches only a bare one. */
export type Conditions = 'quoted' | 'bare' | 'none';

export type Condition = { readonly IfNoneMatch: '*' } | { readonly IfMatch: string };

/** The object that a probe writes. */
interface ProbedObject {
  readonly url: string;
  /** Returns null if the object is absent. */
  readonly readEtag: () => Promise<string | null>;
  /** Returns false if the server says that the condition does not hold. */
  readonly write: (condition: Condition) => Promise<boolean>;
}

const ROUNDS_MAX = 10;
const WRONG_ETAG: string = `"${'0'.repeat(32)}"`;

/** Returns the condition that an object has this ETag or, for null, is absent. */
export function conditionOf(etag: string | null, form: Conditions): Condition {
  if (etag === null) return { IfNoneMatch: '*' };
  return { IfMatch: form === 'bare' ? etag.replaceAll('"', '') : etag };
}

/** Returns the form in which a right condition succeeds and a wrong one fails. Throws BucketException. */
export async function probeConditions({ url, readEtag, write }: ProbedObject): Promise<Conditions> {
  if ((await write({ IfNoneMatch: '*' })) && (await write({ IfNoneMatch: '*' }))) return 'none';
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const etag = await readEtag();
    for (const form of ['quoted', 'bare'] as const) {
      if (!(await write(conditionOf(etag ?? WRONG_ETAG, form)))) continue;
      return (await write(conditionOf(WRONG_ETAG, form))) ? 'none' : form;
    }
    // An ETag need not be a hash, so another probe's write may have made the condition wrong.
    if ((await readEtag()) === etag) return 'none';
  }
  throw new BucketException(`failed to probe ${url}: other processes keep writing it`, url);
}
