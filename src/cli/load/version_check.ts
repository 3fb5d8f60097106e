/**
 * Finds the lines of a file that the index writer would refuse because of another version of an
 * indexed column. It tracks each such column's visible version from line to line.
 */
import { LATEST, equalBytes } from '../../base/cell/index.ts';
import { TTL_FOREVER, familySettings } from '../../base/model/index.ts';
import type {
  Cell,
  FamilySettings,
  IndexEntries,
  IndexedColumn,
  PortableTable,
  TableSchema,
} from '../../base/model/index.ts';
import { steadyReadsOf } from '../../records/index.ts';
import { bypassError, findDeletedPut, findTtlOverwrite } from '../../core/engine/index.ts';
import type { Budget } from './byte_map.ts';
import { findValue, isOf, type LinePut } from './line_put.ts';
import { NewestVersions, type Version } from './newest_versions.ts';

interface CheckedColumn extends IndexedColumn {
  readonly entries: IndexEntries;
  readonly keepDeletedCells: FamilySettings['keepDeletedCells'];
  /** That of the family. */
  readonly ttlMs: number;
}

export class VersionCheck {
  readonly #table: PortableTable;
  readonly #columns: readonly CheckedColumn[];
  readonly #records: NewestVersions;

  constructor(
    table: PortableTable,
    { families }: TableSchema,
    indexes: readonly IndexEntries[],
    budget: Budget,
  ) {
    this.#table = table;
    this.#columns = indexes.flatMap((entries) =>
      entries.columns.map((column) => {
        const family = families.find(({ name }) => name === column.family)!;
        const { keepDeletedCells, ttlSeconds } = familySettings(family);
        const ttlMs = ttlSeconds === TTL_FOREVER ? Infinity : 1000 * ttlSeconds;
        return { ...column, entries, keepDeletedCells, ttlMs };
      }),
    );
    this.#records = new NewestVersions(this.#columns, steadyReadsOf(table, undefined), budget);
  }

  /** Returns whether the rules could refuse one of these puts. */
  appliesTo(puts: readonly LinePut[]): boolean {
    const keepsDeleted = this.#columns.some((column) => column.keepDeletedCells !== 'FALSE');
    return puts.some(
      ({ options }) => options?.ts !== undefined && (keepsDeleted || options.ttl !== undefined),
    );
  }

  /** Reads the records of the next puts. */
  readAhead(puts: readonly LinePut[]): Promise<void> {
    return this.#records.readAhead(puts);
  }

  /** Takes the next put, which was read ahead. Returns the error of its write, or null. */
  async take(put: LinePut, nowMs: number): Promise<Error | null> {
    const olds = this.#records.get(put.row);
    const versions: (Version | null)[] = [];
    for (const [at, column] of this.#columns.entries()) {
      const next = await this.#afterPut(put, column, olds?.[at] ?? null, nowMs);
      if (next instanceof Error) return next;
      versions.push(next);
    }
    this.#records.set(put.row, versions);
    return null;
  }

  async #afterPut(
    put: LinePut,
    column: CheckedColumn,
    old: Version | null,
    nowMs: number,
  ): Promise<Version | Error | null> {
    const value = findValue(put, column);
    if (value === null) return old;
    const { ts = LATEST, ttl = Infinity } = put.options ?? {};
    const own = ts < nowMs - Math.min(ttl, column.ttlMs) ? null : { value, ts };
    if (old?.isErased === true) return ts > old.ts ? (own ?? old) : old;
    if (old === null || ts === LATEST || (ts === old.ts && equalBytes(value, old.value)))
      return own ?? old;
    const markers = await this.#readMarkers(put.row, column, old.ts);
    // The version of an earlier line may itself lie beneath a marker.
    if (isHidden(old.ts, markers)) return own;
    if (ts < old.ts) return old;
    const isDeleted = isHidden(ts, markers);
    const fault = isDeleted
      ? findDeletedPut(column.keepDeletedCells, old, ts)
      : findTtlOverwrite(old, { value, ts, ttlMs: put.options?.ttl ?? 0 });
    if (fault !== null) return bypassError(this.#table.name, column.entries, fault);
    return isDeleted ? old : (own ?? { ...old, isErased: true });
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
