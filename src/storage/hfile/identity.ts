/** Detects a store file that was replaced by a different, intact file of the same name. */
import { equalBytes, familyOfKey, rowOfKey } from '../../base/cell/index.ts';

/** What the manifest knows of a file. Null: not known. */
export interface HFileIdentity {
  readonly cellCount: number | null;
  readonly writeNumberMax: bigint | null;
  /** One commit to several regions or families leaves files that differ only in these two. */
  readonly lastRow: Uint8Array | null;
  readonly family: Uint8Array | null;
}

interface OpenFile {
  readonly trailer: { readonly cellCount: number };
  readonly properties: { readonly writeNumberMax: bigint; readonly lastKey: Uint8Array | null };
}

/** Returns whether the file agrees with everything that `identity` knows. */
export function hasIdentity({ trailer, properties }: OpenFile, identity: HFileIdentity): boolean {
  const { writeNumberMax, lastKey } = properties;
  if ((identity.cellCount ?? trailer.cellCount) !== trailer.cellCount) return false;
  if ((identity.writeNumberMax ?? writeNumberMax) !== writeNumberMax) return false;
  if (lastKey === null) return true;
  return (
    (identity.lastRow === null || equalBytes(identity.lastRow, rowOfKey(lastKey))) &&
    (identity.family === null || equalBytes(identity.family, familyOfKey(lastKey)))
  );
}
