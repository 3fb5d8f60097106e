/** Finds the region that a request names. */
import type { RegionService, TableState } from '../../../core/engine/index.ts';
import type { Region } from '../../../storage/region/index.ts';
import { toStringBinary, mapKeyOf } from '../../../base/cell/index.ts';
import type { ProtoReader } from '../../../protocol/hbase/index.ts';
import { RemoteException } from '../exceptions.ts';
import { replicaOf } from '../replicas.ts';
import type { SystemRegion } from '../service.ts';

/** A region of the store. */
export interface FoundRegion {
  readonly table: TableState;
  readonly region: Region;
}

const EMPTY: Uint8Array = new Uint8Array(0);
const ENCODED_LENGTH = 32;
/** A longer name is not cached, so that a client cannot make the server keep much memory. */
const KEPT_NAME_MAX = 4096;
const DOT = 0x2e;

export class RegionFinder {
  readonly #engine: RegionService;
  readonly #system = new Map<string, SystemRegion>();
  /** By encoded name; an entry may be out of date. */
  #known = new Map<string, FoundRegion>();
  /** Caches the last region and the name that was given for it, since most calls repeat it. */
  #last: FoundRegion | null = null;
  #lastName: Uint8Array = EMPTY;

  constructor(engine: RegionService, systemRegions: readonly SystemRegion[]) {
    this.#engine = engine;
    for (const region of systemRegions) {
      this.#system.set(region.name, region).set(region.encodedName, region);
    }
  }

  /**
   * Returns the region of a RegionSpecifier { 1 type · 2 value }. The value may be a full or an
   * encoded name, whatever the type. Throws NotServingRegionException, also if the table is
   * disabled.
   */
  find(specifier: ProtoReader): FoundRegion | SystemRegion {
    let from = 0;
    let to = 0;
    while (specifier.next()) {
      if (specifier.field !== 2) {
        specifier.skip();
        continue;
      }
      to = specifier.enter();
      from = specifier.at;
      specifier.at = to;
    }
    const last = this.#last;
    if (last !== null && isServed(last) && this.#isLastName(specifier.buf, from, to)) return last;
    const name = specifier.buf.subarray(from, to);
    const found = this.named(name);
    if (isStoreRegion(found) && name.length <= KEPT_NAME_MAX) {
      this.#last = found;
      this.#lastName = Uint8Array.from(name);
    }
    return found;
  }

  #isLastName(buf: Uint8Array, from: number, to: number): boolean {
    const name = this.#lastName;
    if (to - from !== name.length) return false;
    for (let i = 0; i < name.length; i++) if (buf[from + i] !== name[i]) return false;
    return true;
  }

  /** As `find`, by the bytes of the name. */
  named(name: Uint8Array): FoundRegion | SystemRegion {
    const encoded = encodedNameOf(name);
    const known = this.#known.get(encoded);
    if (known !== undefined && isServed(known)) return known;
    return this.#system.get(mapKeyOf(name)) ?? this.#search(name, encoded);
  }

  /** As `find`, for a write. Throws DoNotRetryIOException for a system region. */
  store(specifier: ProtoReader): FoundRegion {
    const found = this.find(specifier);
    if (isStoreRegion(found)) return found;
    throw new RemoteException('DoNotRetryIOException', `Table ${found.table} is read only`);
  }

  #search(name: Uint8Array, encoded: string): FoundRegion {
    for (const table of this.#engine.catalog.userTables()) {
      for (const region of table.regions) {
        if (region.encodedName !== encoded) continue;
        const found = { table, region };
        if (!isServed(found)) break;
        if (this.#known.size > 10_000) this.#known = new Map();
        this.#known.set(encoded, found);
        return found;
      }
    }
    const primary = replicaOf(mapKeyOf(name))?.primary;
    if (primary === undefined) throw notServing(name);
    // With one server, a replica is its primary. Its encoded name is unchecked, so it is not
    // cached.
    const found = this.named(Buffer.from(primary, 'latin1'));
    if (!isStoreRegion(found)) throw notServing(name);
    return found;
  }
}

export function notServing(name: Uint8Array): RemoteException {
  return new RemoteException(
    'NotServingRegionException',
    `${toStringBinary(name.subarray(0, KEPT_NAME_MAX))} is not online on this server`,
  );
}

/** Returns whether the table is enabled and still has the region. */
export function isServed({ table, region }: FoundRegion): boolean {
  return table.enabled && table.holdsRegion(region);
}

export function isStoreRegion(found: FoundRegion | SystemRegion): found is FoundRegion {
  return 'region' in found;
}

/**
 * Returns the encoded part of a full name `table,start key,id.encoded.`, or else the name itself.
 */
function encodedNameOf(name: Uint8Array): string {
  const last = name.length - 1;
  const isWhole =
    last > ENCODED_LENGTH && name[last] === DOT && name[last - ENCODED_LENGTH - 1] === DOT;
  return mapKeyOf(isWhole ? name.subarray(last - ENCODED_LENGTH, last) : name);
}

/**
 * Throws WrongRegionException for a row outside the region, as HBase does if an operation reads.
 */
export function checkRowInRegion(
  row: Uint8Array,
  { table, region }: FoundRegion,
  what: string,
): void {
  if (region.contains(row)) return;
  throw new RemoteException('WrongRegionException', outsideText(row, { table, region }, what));
}

/** As `checkRowInRegion`, for puts and deletes, where HBase throws FailedSanityCheckException. */
export function checkRowOfBatch(row: Uint8Array, found: FoundRegion): void {
  if (found.region.contains(row)) return;
  throw new RemoteException('FailedSanityCheckException', outsideText(row, found, 'batchMutate'));
}

function outsideText(row: Uint8Array, { table, region }: FoundRegion, what: string): string {
  return (
    `Requested row out of range for ${what} on HRegion ${table.name},${toStringBinary(region.startKey)},` +
    `${region.encodedName}, startKey='${toStringBinary(region.startKey)}', ` +
    `getEndKey()='${toStringBinary(region.endKey)}', row='${toStringBinary(row)}'`
  );
}
