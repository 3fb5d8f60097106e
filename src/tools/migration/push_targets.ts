/**
 * Makes every truncation, drop and schema change of a push on the cluster, and decides which of the
 * cluster's tables are the push's own. Such a table:
 *
 * - carries the push's id, which a table that another client created does not;
 * - has no family that another client added;
 * - has not been truncated by another client. Its regions show a truncation. Once splits have
 *   replaced them all, its cells do.
 */
import type { Work } from '../common/index.ts';
import type { ClusterConnection, RawCell } from '../../client/index.ts';
import { SnapshotTooOld } from '../../base/model/index.ts';
import type { Result, TableSchema } from '../../base/model/index.ts';
import { optionalCodecsOf, tryCodec } from './codec_probe.ts';
import { forCleanup } from './cluster_link.ts';
import {
  ROWS_PER_GET,
  among,
  cellsIn,
  firstDifference,
  isRedundant,
  readAsOf,
  rowsOf,
} from './compare.ts';
import { EVERY_VERSION } from './copy.ts';
import { MigrationException } from './errors.ts';
import { checkCluster, sampleRegions } from './identity.ts';
import type { RegionSample } from './identity.ts';
import type { LocalStore } from './local_store.ts';
import { nameOf, savePushState } from './push_state.ts';
import type { PushState, PushedTable } from './push_state.ts';
import { endangeredBy, removeCells, snapshotBeforeReplacing } from './removal.ts';
import { OWNER, alignSchema, familyNames, isOccupied, prepareEmpty, specOf } from './schemas.ts';

/** One run of the command. */
export interface PushRun {
  readonly store: LocalStore;
  readonly cluster: ClusterConnection;
  readonly state: PushState;
  readonly work: Work;
  /** The requested tables; null for all, including those created meanwhile. */
  readonly wanted: readonly string[] | null;
  /** Whether foreign tables may be emptied. */
  readonly replace: boolean;
}

/** The cluster's table of some name. A `foreign` one may hold cells that the push did not write. */
export type Target =
  | { readonly kind: 'absent' | 'empty' | 'foreign'; readonly isMarked: boolean }
  | {
      readonly kind: 'own';
      readonly isMarked: boolean;
      readonly regions: RegionSample;
      readonly families: readonly string[];
    };

/** The states of a local table from which the cells of the cluster's table were sent. */
export interface SentStates extends Pick<PushedTable, 'source' | 'tso'> {
  /** The position before a gap in the feed. The cluster still has cells that the gap has removed. */
  readonly beforeGapTso?: bigint | undefined;
}

export const mayDrop = ({ kind, isMarked }: Target): boolean =>
  kind === 'own' || (kind === 'empty' && isMarked);

export class PushTargets {
  readonly clusterId: string;
  readonly #run: PushRun;
  readonly #triedCodecs = new Set<string>();

  private constructor(run: PushRun, clusterId: string) {
    this.#run = run;
    this.clusterId = clusterId;
  }

  /** Throws MigrationException if the push began on another cluster. */
  static async of(run: PushRun): Promise<PushTargets> {
    return new PushTargets(run, await checkPushCluster(run, run.state.clusterId));
  }

  /** Changes nothing. Throws MigrationException if the cluster has been replaced. */
  async inspect(name: string, pushed: PushedTable | undefined): Promise<Target> {
    const { cluster, state } = this.#run;
    await checkPushCluster(this.#run, this.clusterId);
    if (!(await cluster.admin.tableExists(name))) return { kind: 'absent', isMarked: false };
    const description = await cluster.admin.describeTable(name);
    const isMarked = description.attributes[OWNER] === state.id;
    const families = familyNames(description);
    const hasOwnFamilies = families.every((family) => pushed?.families.includes(family));
    const earlier = pushed?.regions ?? null;
    const { regions, isSameTable } = await sampleRegions(cluster, name, earlier);
    // Splits may replace every region of a growing table, but may also follow a truncation.
    const isSplit = isMarked && regions.count > (earlier?.count ?? Infinity);
    const isReadable = pushed?.isPrepared === true && hasOwnFamilies && description.enabled;
    const isUnbroken = isSameTable || (isSplit && isReadable && (await this.#hasFirstRow(pushed)));
    const own = { kind: 'own', isMarked, regions, families } as const;
    if (isMarked && isUnbroken && hasOwnFamilies) return own;
    if (!(await isOccupied(cluster, name))) return { kind: 'empty', isMarked };
    // A state of version 1 has no regions, so the table's content is its only proof.
    const isProvable = isReadable && (isSplit || earlier === null);
    return isProvable && (await this.holdsOnlyPushedCells(pushed))
      ? own
      : { kind: 'foreign', isMarked };
  }

  /** Returns whether the cluster still has the first row of the copy, which a truncation removes. */
  async #hasFirstRow({ source: { schema }, tso }: PushedTable): Promise<boolean> {
    const { store, cluster, work } = this.#run;
    try {
      const [first] = await store.table(schema.name).scan({ limit: 1, asOf: tso }).toArray();
      if (first === undefined) return false;
      const there = await cluster.table(schema.name).get(first.row);
      return there !== null && (await firstDifference(schema, [[first], [there]], work)) === null;
    } catch (error) {
      if (error instanceof SnapshotTooOld) return false;
      throw error;
    }
  }

  /** Returns whether the local table has, or had when it was pushed, every cell of the cluster's. */
  async holdsOnlyPushedCells(sent: SentStates): Promise<boolean> {
    const { cluster, work } = this.#run;
    const name = nameOf(sent);
    if (!(await cluster.admin.isEnabled(name))) return false;
    work.begin(`checking ${name}`);
    const scanner = cluster.table(name).scan(EVERY_VERSION);
    return isRedundant(scanner, (rows) => this.#readSent(sent, rows), work);
  }

  async #readSent(sent: SentStates, rows: Uint8Array[]): Promise<(Result | null)[]> {
    const { store } = this.#run;
    const { source, tso, beforeGapTso } = sent;
    const table = store.table(nameOf(sent));
    const isAlive = store.engine.catalog.find(nameOf(sent))?.id === source.id;
    return [
      ...(await readAsOf(table, rows, tso)),
      ...(beforeGapTso === undefined ? [] : await readAsOf(table, rows, beforeGapTso)),
      // The feed may have been sent beyond the saved position.
      ...(isAlive ? await table.getMany(rows, { versions: Infinity }) : []),
    ];
  }

  /** Throws MigrationException if the cluster lacks a codec of the table. */
  async tryCodecs(schema: TableSchema): Promise<void> {
    const { cluster, store } = this.#run;
    const { storeId } = store.engine.manifest.store;
    for (const codec of optionalCodecsOf(schema)) {
      if (this.#triedCodecs.has(codec)) continue;
      await tryCodec(cluster, { codec, table: schema.name, storeId });
      this.#triedCodecs.add(codec);
    }
  }

  /** Notes the table's regions. Throws MigrationException if it is no longer the push's own. */
  async confirm(pushed: PushedTable): Promise<void> {
    const target = await this.inspect(nameOf(pushed), pushed);
    if (target.kind !== 'own') {
      throw new MigrationException(
        `table ${nameOf(pushed)} was dropped or emptied on ${this.#run.state.url} during the push: stop whatever else uses it there, then push again`,
      );
    }
    pushed.regions = target.regions;
  }

  /**
   * Leaves an empty table that is the push's own. `sent` describes the copy that it has now. Throws
   * MigrationException for a foreign table, unless it may be replaced.
   */
  async prepare(
    pushed: PushedTable,
    splits: readonly Uint8Array[],
    sent: SentStates,
  ): Promise<void> {
    const { cluster, state, replace } = this.#run;
    const name = nameOf(pushed);
    const { kind } = await this.inspect(name, pushed);
    if (kind === 'foreign' && !replace) throw inUse([name], state);
    const truncate = async (): Promise<void> => {
      // Only the cluster can judge the schema, so it does while the table still has its cells. The
      // mark comes later: with it, they would count as the push's own.
      if (kind !== 'own') await alignSchema(cluster, pushed.source.schema);
      await cluster.admin.truncateTable(name);
    };
    await prepareEmpty(cluster, this.#marked(pushed.source.schema), splits, () =>
      this.#removeCells(name, kind === 'own' ? sent : null, truncate),
    );
    pushed.regions = (await sampleRegions(cluster, name)).regions;
  }

  /** `sent` is null for a table that is not the push's own, which always gets a snapshot. */
  async #removeCells(
    name: string,
    sent: SentStates | null,
    remove: () => Promise<void>,
  ): Promise<void> {
    const { cluster } = this.#run;
    // Ctrl-C must leave the table neither disabled nor READONLY.
    const { admin } = forCleanup(cluster);
    const unfence = async (): Promise<void> => {
      if (sent !== null) await admin.alterTable({ name, READONLY: null });
    };
    const wasEnabled = await cluster.admin.isEnabled(name);
    try {
      // The proof is a long scan, which would miss a write to a row that it has passed.
      if (sent !== null) await cluster.admin.alterTable({ name, READONLY: true });
      const isProved = sent !== null && (await this.holdsOnlyPushedCells(sent));
      await removeCells(cluster, name, {
        // A snapshot would pass READONLY on to its clones.
        isOwn: () => unfence().then(() => isProved),
        onSnapshot: (snapshot) => this.#record(snapshot),
        remove,
      });
    } catch (error) {
      const undo = async (): Promise<void> => {
        await unfence();
        if (wasEnabled && !(await admin.isEnabled(name))) await admin.enableTable(name);
      };
      // The caller needs the first error, and the next run prepares the table again.
      await undo().catch(() => undefined);
      throw error;
    }
  }

  /**
   * Takes a snapshot if the feed's `incoming` cells may overwrite or delete one that the push did not
   * send, and returns whether it took one. No later comparison could find that cell.
   */
  async keepEndangered(sent: SentStates, incoming: readonly RawCell[]): Promise<boolean> {
    const { cluster } = this.#run;
    const name = nameOf(sent);
    const [rows, endangered] = [rowsOf(incoming), endangeredBy(incoming)];
    for (let at = 0; at < rows.length; at += ROWS_PER_GET) {
      const some = rows.slice(at, at + ROWS_PER_GET);
      const there = await cluster.table(name).getMany(some, { versions: Infinity });
      const cells = endangered(cellsIn(there));
      if (cells.length === 0) continue;
      const own = cellsIn(await this.#readSent(sent, rowsOf(cells)));
      if (cells.every(among(own))) continue;
      await this.#record(await snapshotBeforeReplacing(cluster, name));
      return true;
    }
    return false;
  }

  #record(snapshot: string): Promise<void> {
    const { store, state } = this.#run;
    state.snapshots.push(snapshot);
    return savePushState(store.engine, state);
  }

  /** Gives the schema to a table that `inspect` has just found to be the push's own. */
  alter(schema: TableSchema): Promise<void> {
    return this.#run.cluster.admin.alterTable(specOf(this.#marked(schema)));
  }

  #marked(schema: TableSchema): TableSchema {
    return { ...schema, attributes: { ...schema.attributes, [OWNER]: this.#run.state.id } };
  }

  /** Drops the table if it is the push's own. */
  async drop(pushed: PushedTable, sent: SentStates): Promise<void> {
    const name = nameOf(pushed);
    if (mayDrop(await this.inspect(name, pushed)))
      await this.#removeCells(name, sent, () => this.#run.cluster.admin.dropTable(name));
  }

  /**
   * Gives up a table that is cut over, so that not even an older copy of this store can empty it.
   * Repeating it changes nothing.
   */
  async handOver(pushed: PushedTable): Promise<void> {
    const { cluster, state } = this.#run;
    const name = nameOf(pushed);
    if (pushed.cutoverTso === null || !(await cluster.admin.tableExists(name))) return;
    if ((await cluster.admin.describeTable(name)).attributes[OWNER] !== state.id) return;
    // A table that was READONLY before the push had to be writable on the cluster until now.
    const READONLY = pushed.isFrozen ? null : 'true';
    await cluster.admin.alterTable({ name, METADATA: { [OWNER]: null, READONLY } });
  }
}

function checkPushCluster({ cluster, state }: PushRun, expected: string | null): Promise<string> {
  const remedy = 'correct the address, or end the push with cellar push --cancel and begin again';
  return checkCluster(cluster, { url: state.url, expected, remedy });
}

/** Returns the refusal of foreign tables. */
export function inUse(names: readonly string[], { url }: PushState): MigrationException {
  return new MigrationException(
    `cannot push table ${names.join(', ')}: it is in use on ${url}, and not known to be this push's own. Leave it out with --tables, or give --replace to take a snapshot of it and empty it`,
  );
}
