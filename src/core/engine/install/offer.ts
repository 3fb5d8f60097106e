/**
 * An offer describes the tables and files of an open store to another process, which then reads
 * them itself (`head.ts`). A process that has had an offer gets only the tables that have changed
 * since.
 */
import { joinHalves } from '../../../base/cell/index.ts';
import { Packer, packEdit, put } from '../../../storage/manifest/index.ts';
import type { AnyEdit, Manifest } from '../../../storage/manifest/index.ts';
import type { LogPlace } from '../../../storage/wal/index.ts';
import type { Settings } from '../options.ts';
import type { Catalog } from '../state/catalog.ts';
import type { TableState } from '../state/table_state.ts';

/** Raise it when the head, the offer or the meaning of the stored data changes. */
export const OFFER_VERSION = 2;

/** Names a state of the holder's tables. */
export interface Edition {
  /** The id of the `Editions` that counts the installs. */
  readonly series: number;
  readonly installs: number;
}

export interface OfferRequest {
  readonly version: number;
  /** The tables that the caller has. The offer then leaves out those that no install has touched. */
  readonly since: Edition | null;
}

export interface OfferedTable {
  readonly id: number;
  readonly name: string;
  /** Its records in the manifest, as `decodeEdits` reads them. */
  readonly edits: Uint8Array;
}

export interface OfferedTables {
  readonly edition: Edition;
  /** All tables or, if `since` is of the same series, those that have changed. */
  readonly tables: readonly OfferedTable[];
  readonly droppedIds: readonly number[];
  /** The newest descriptor among `tables`. A read before it would need an older one. */
  readonly describedTso: bigint;
}

/** The state from which a secondary starts. It is valid while the head has its `id`. */
export interface Offer extends OfferedTables, Pick<Settings, 'tableDefaults' | 'logSegmentBytes'> {
  readonly id: number;
  /** The WAL before this position has no unflushed cell. */
  readonly from: LogPlace;
  /** The memory of the unflushed cells. */
  readonly memstoreHeapBytes: number;
}

interface TableSources {
  readonly catalog: Catalog;
  readonly manifest: Manifest;
}

/** Counts the installs, and remembers the last one of each table. */
export class Editions {
  readonly #series: number;
  #installs = 0;
  readonly #lastInstalls = new Map<number, number>();

  constructor(series: number) {
    this.#series = series;
  }

  installed(tableIds: readonly number[]): void {
    this.#installs++;
    for (const id of tableIds) this.#lastInstalls.set(id, this.#installs);
  }

  /** Returns the tables for a caller that has those of `since`, which may be any value. */
  describe({ catalog, manifest }: TableSources, since: Edition | null | undefined): OfferedTables {
    const ids =
      since?.series === this.#series && Number.isInteger(since.installs)
        ? this.#touchedAfter(since.installs)
        : Array.from(catalog.tables(), ({ id }) => id);
    const tables = ids.flatMap((id) => catalog.byId(id) ?? []);
    const packer = new Packer();
    return {
      edition: { series: this.#series, installs: this.#installs },
      tables: tables.map((table) => ({
        id: table.id,
        name: table.name,
        edits: packer.encode(captureEdits(manifest, table).map(packEdit)),
      })),
      droppedIds: ids.filter((id) => catalog.byId(id) === undefined),
      describedTso: tables.reduce((max, { describedTso: tso }) => (tso > max ? tso : max), 0n),
    };
  }

  #touchedAfter(installs: number): number[] {
    const ids: number[] = [];
    this.#lastInstalls.forEach((last, id) => last > installs && ids.push(id));
    return ids;
  }
}

/** The manifest counts a file that is synced late as unflushed, so the stores have the last word. */
function captureEdits(manifest: Manifest, table: TableState): AnyEdit[] {
  const edits: AnyEdit[] = [put('table', manifest.get('table', table.id)!)];
  for (const { id: regionId, stores } of table.regions) {
    edits.push(put('region', manifest.get('region', regionId)!));
    for (const file of manifest.filesOf(regionId)) edits.push(put('file', file));
    for (const { familyId, flushedHigh, flushedLow } of stores) {
      const own = joinHalves(flushedHigh, flushedLow);
      const recorded = manifest.flushedTo(regionId, familyId) ?? 0n;
      edits.push(put('flushed', { regionId, familyId, tso: own > recorded ? own : recorded }));
    }
  }
  return edits;
}
