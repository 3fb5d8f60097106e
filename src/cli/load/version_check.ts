/**
 * Finds the puts that `IndexWriter` refuses because of another version with their timestamp: a put
 * with a TTL that changes the visible version, and with KEEP_DELETED_CELLS a put of a deleted version.
 */
import { LATEST, mapKeyOf } from '../../base/cell/index.ts';
import { TTL_FOREVER, familySettings } from '../../base/model/index.ts';
import type {
  Cell,
  IndexEntries,
  IndexedColumn,
  PortableTable,
  TableSchema,
} from '../../base/model/index.ts';
import { steadyReadsOf } from '../../base/records/index.ts';
import { DELETED_PUT, TTL_OVERWRITE, bypassError } from '../../core/engine/index.ts';
import { findValue, isOf, type LinePut } from './line_put.ts';
import { NewestVersions, type Version, type Versions } from './newest_versions.ts';

interface CheckedColumn extends IndexedColumn {
  readonly entries: IndexEntries;
  readonly keepsDeleted: boolean;
  /** That of the family. */
  readonly ttlMs: number;
}

export class VersionCheck {
  readonly #table: PortableTable;
  readonly #columns: readonly CheckedColumn[];
  readonly #records: NewestVersions;

  constructor(table: PortableTable, { families }: TableSchema, indexes: readonly IndexEntries[]) {
    this.#table = table;
    this.#columns = indexes.flatMap((entries) =>
      entries.columns.map((column) => {
        const family = families.find(({ name }) => name === column.family)!;
        const { keepDeletedCells, ttlSeconds } = familySettings(family);
        const ttlMs = ttlSeconds === TTL_FOREVER ? Infinity : 1000 * ttlSeconds;
        return { ...column, entries, keepsDeleted: keepDeletedCells !== 'FALSE', ttlMs };
      }),
    );
    this.#records = new NewestVersions(this.#columns, steadyReadsOf(table, undefined));
  }

  /** Reads the records of the next puts. Returns false, without a read, if they are not checked. */
  async readAhead(puts: readonly LinePut[]): Promise<boolean> {
    const keepsDeleted = this.#columns.some((column) => column.keepsDeleted);
    const isNeeded =
      !this.#records.isFull &&
      puts.some(
        ({ options }) => options?.ts !== undefined && (keepsDeleted || options.ttl !== undefined),
      );
    if (isNeeded) await this.#records.readAhead(puts);
    return isNeeded;
  }

  /** Returns the record's versions after a put that was read ahead, or the error of its write. */
  async plan(put: LinePut, nowMs: number): Promise<Versions | Error> {
    const olds = this.#records.get(mapKeyOf(put.row));
    const versions: (Version | null)[] = [];
    for (const [at, column] of this.#columns.entries()) {
      const next = await this.#afterPut(put, column, olds?.[at] ?? null, nowMs);
      if (next instanceof Error) return next;
      versions.push(next);
    }
    return versions;
  }

  /** Remembers the result of `plan` for the later lines. */
  apply({ row }: LinePut, versions: Versions): void {
    this.#records.set(mapKeyOf(row), versions);
  }

  async #afterPut(
    put: LinePut,
    column: CheckedColumn,
    old: Version | null,
    nowMs: number,
  ): Promise<Version | Error | null> {
    const bytes = findValue(put, column);
    if (bytes === null) return old;
    const { ts = LATEST, ttl = Infinity } = put.options ?? {};
    const value = mapKeyOf(bytes);
    const own = ts < nowMs - Math.min(ttl, column.ttlMs) ? null : { value, ts };
    if (old?.isErased === true) return ts > old.ts ? (own ?? old) : old;
    if (old === null || ts === LATEST || (ts === old.ts && value === old.value)) return own ?? old;
    const markers = await this.#readMarkers(put.row, column, old.ts);
    // The version of an earlier line may itself lie beneath a marker.
    if (isHidden(old.ts, markers)) return own;
    if (ts < old.ts) return old;
    const { name } = this.#table;
    if (ts === old.ts && ttl !== Infinity) return bypassError(name, column.entries, TTL_OVERWRITE);
    if (!isHidden(ts, markers)) return own ?? { ...old, isErased: true };
    return column.keepsDeleted ? bypassError(name, column.entries, DELETED_PUT) : old;
  }

  async #readMarkers(row: Uint8Array, column: IndexedColumn, min: bigint): Promise<Cell[]> {
    const range = { start: row, stop: row, stopInclusive: true, timeRange: { min } };
    const results = await this.#table
      .scan({ ...range, families: [column.family], raw: true, versions: Infinity })
      .toArray();
    return results
      .flatMap(({ cells }) => cells)
      .filter(
        ({ type, family, qualifier }) =>
          type.startsWith('DeleteFamily') || (type !== 'Put' && isOf(column, family, qualifier)),
      );
  }
}

const isHidden = (ts: bigint, markers: readonly Cell[]): boolean =>
  markers.some((one) =>
    one.type === 'Delete' || one.type === 'DeleteFamilyVersion' ? one.ts === ts : one.ts >= ts,
  );
