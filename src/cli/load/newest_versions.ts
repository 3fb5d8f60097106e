/**
 * Tracks the newest version of each indexed column as it would be if the lines that were checked so
 * far had been written.
 */
import { mapKeyOf } from '../../base/cell/index.ts';
import type { IndexedColumn, SteadyReads } from '../../base/model/index.ts';
import { ByteMap, type Budget } from './byte_map.ts';
import { isOf, type LinePut } from './line_put.ts';

export interface Version {
  readonly value: Uint8Array;
  readonly ts: bigint;
  /** A later line has deleted this version and all older ones, and has left no visible value. */
  readonly isErased?: boolean;
}

/** The newest cell of each column. */
export type Versions = readonly (Version | null)[];

export class NewestVersions {
  readonly #columns: readonly IndexedColumn[];
  readonly #reads: SteadyReads;
  /** The records of the lines up to now, in the form of `encode`. */
  readonly #written: ByteMap;
  /** The table's records, for the lines that were last read ahead. */
  readonly #stored = new Map<string, Versions>();

  constructor(columns: readonly IndexedColumn[], reads: SteadyReads, budget: Budget) {
    this.#written = new ByteMap(budget);
    this.#columns = columns;
    this.#reads = reads;
  }

  /** Reads the records of the next puts. */
  async readAhead(puts: readonly LinePut[]): Promise<void> {
    const keys = puts.map(({ row }) => row);
    const options = { columns: this.#columns.map(({ name }) => name) };
    this.#stored.clear();
    for (const record of await this.#reads.getMany(keys, options)) {
      if (record === null) continue;
      const { cells } = record;
      const versions = this.#columns.map((column) => {
        const cell = cells.find(({ family, qualifier }) => isOf(column, family, qualifier));
        return cell === undefined ? null : { value: cell.value, ts: cell.ts };
      });
      this.#stored.set(mapKeyOf(record.row), versions);
    }
  }

  /**
   * Returns the versions of a record that was read ahead, or null if it is new. Their values are
   * valid until the next `set` of that record.
   */
  get(key: Uint8Array): Versions | null {
    const written = this.#written.get(key);
    if (written !== null) return decode(written);
    return this.#stored.size === 0 ? null : (this.#stored.get(mapKeyOf(key)) ?? null);
  }

  set(key: Uint8Array, versions: Versions): void {
    this.#written.set(key, encode(versions));
  }
}

/** Each column has one of these bytes. Unless it is absent, an i64 timestamp and a u32 length follow. */
const ABSENT = 0;
const VISIBLE = 1;
const ERASED = 2;
const TS_AT = 1;
const LENGTH_AT = 9;
const VALUE_AT = 13;

const sizeOf = (version: Version | null): number =>
  version === null ? 1 : VALUE_AT + version.value.length;

function encode(versions: Versions): Buffer {
  const bytes = Buffer.allocUnsafe(versions.reduce((sum, version) => sum + sizeOf(version), 0));
  let at = 0;
  for (const version of versions) {
    if (version === null) bytes[at] = ABSENT;
    else {
      bytes[at] = version.isErased === true ? ERASED : VISIBLE;
      bytes.writeBigInt64LE(version.ts, at + TS_AT);
      bytes.writeUInt32LE(version.value.length, at + LENGTH_AT);
      bytes.set(version.value, at + VALUE_AT);
    }
    at += sizeOf(version);
  }
  return bytes;
}

function decode(bytes: Buffer): Versions {
  const versions: (Version | null)[] = [];
  for (let at = 0; at < bytes.length; at += sizeOf(versions.at(-1)!)) {
    if (bytes[at] === ABSENT) versions.push(null);
    else {
      const valueAt = at + VALUE_AT;
      versions.push({
        value: bytes.subarray(valueAt, valueAt + bytes.readUInt32LE(at + LENGTH_AT)),
        ts: bytes.readBigInt64LE(at + TS_AT),
        isErased: bytes[at] === ERASED,
      });
    }
  }
  return versions;
}
