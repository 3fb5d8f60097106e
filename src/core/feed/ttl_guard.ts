/**
 * Refuses to feed cells with a TTL to a reader that keeps a copy of a table. An expiry is not a
 * commit, so the feed would not report it, and the copy would keep the cells.
 */
import type { FeedHost } from '../engine/index.ts';
import type { SchemaVersion } from '../../storage/manifest/index.ts';
import type { ChangeCell } from '../../base/model/change.ts';
import { TTL_FOREVER, familySettings, normalizeScan } from '../../base/model/index.ts';
import { physicalMsOf } from '../../storage/tso/index.ts';
import { ttlRefusal } from './errors.ts';

/** A family's TTL that was removed at `endTso`, when cells below `expiredBelow` had expired. */
interface FormerTtl {
  readonly family: string;
  readonly endTso: bigint;
  readonly expiredBelow: bigint;
}

export class TtlGuard {
  readonly #engine: FeedHost;
  readonly #tableId: number;
  readonly #families: readonly string[] | null;
  #checked: readonly SchemaVersion[] | null = null;
  #former: FormerTtl[] = [];

  /** `families` are those that the reader uses; null for all. */
  constructor(engine: FeedHost, tableId: number, families: readonly string[] | null) {
    this.#engine = engine;
    this.#tableId = tableId;
    this.#families = families;
  }

  /**
   * Throws FEED_HAS_TTL if a family has a TTL, or had one after the reader's position for long
   * enough that one of its cells expired. Throws SnapshotTooOld if that cannot be known.
   */
  async checkFamilies(position: bigint): Promise<void> {
    const record = this.#engine.manifest.get('table', this.#tableId);
    if (record === undefined || record.schemas === this.#checked) return;
    const { name: table, schemas } = record;
    this.#former = [];
    for (const [i, { schema }] of schemas.entries()) {
      const endTso = schemas[i + 1]?.tso;
      for (const { name: family, ttlSeconds } of schema.families.map(familySettings)) {
        if (ttlSeconds === TTL_FOREVER || this.#families?.includes(family) === false) continue;
        if (endTso === undefined) throw ttlRefusal(table, family);
        const expiredBelow = BigInt(Math.max(0, physicalMsOf(endTso) - ttlSeconds * 1000));
        if (endTso > position) this.#former.push({ family, endTso, expiredBelow });
      }
    }
    const known = schemas.findLast(({ tso }) => tso <= position)?.familyIds ?? {};
    for (const former of this.#former.filter(({ family }) => Object.hasOwn(known, family))) {
      if (await this.#hasExpired(table, former, position)) throw ttlRefusal(table, former.family);
    }
    this.#checked = schemas;
  }

  /** Throws FEED_HAS_TTL if one of the cells, as of a commit, expires or has expired since. */
  checkCells(cells: readonly ChangeCell[], tso: bigint): void {
    for (const { table, family, ts, ttl } of cells) {
      const hasExpired = this.#former.some(
        (former) => former.family === family && tso < former.endTso && ts < former.expiredBelow,
      );
      if (ttl !== null || hasExpired) throw ttlRefusal(table, family);
    }
  }

  async #hasExpired(table: string, former: FormerTtl, asOf: bigint): Promise<boolean> {
    const timeRange = { max: former.expiredBelow };
    const spec = normalizeScan({ families: [former.family], timeRange, limit: 1, asOf });
    // The hold makes the feed's history readable beyond the retention of time-travel reads.
    using _hold = this.#engine.pins.hold(asOf, 'change feed');
    return (await this.#engine.reads.count(table, { spec, asOf })) > 0;
  }
}
