/**
 * The cluster's tables, as a push may treat them. Every truncation, drop and change of schema that a
 * push makes on the cluster is made here.
 *
 * A table is the push's own if it carries the push's id, which a table created by another does not,
 * has not been truncated by another since, and has no family of another's. Its regions show a
 * truncation; once splits have replaced them all, its cells do.
 */
import type { Work } from '../work/index.ts';
import type { ClusterConnection } from '../client/index.ts';
import { SnapshotTooOld } from '../model/index.ts';
import type { Result, TableSchema } from '../model/index.ts';
import { optionalCodecsOf, tryCodec } from './codec_probe.ts';
import { firstDifference, isRedundant } from './compare.ts';
import { EVERY_VERSION } from './copy.ts';
import { MigrationException } from './errors.ts';
import { checkCluster, sampleRegions } from './identity.ts';
import type { RegionSample } from './identity.ts';
import type { LocalStore } from './local_store.ts';
import { nameOf } from './push_state.ts';
import type { PushState, PushedTable } from './push_state.ts';
import { OWNER, dropIfPresent, familyNames, isOccupied, prepareEmpty } from './schemas.ts';
import { snapshotBeforeEmptying, specOf } from './schemas.ts';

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
    return isProvable && (await this.#holdsOnlyPushedCells(pushed))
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
  async #holdsOnlyPushedCells(pushed: PushedTable): Promise<boolean> {
    const { store, cluster, work } = this.#run;
    const name = nameOf(pushed);
    const isAlive = store.server.catalog.find(name)?.id === pushed.source.id;
    const read = async (rows: Uint8Array[]): Promise<(Result | null)[]> => [
      ...(await store.table(name).getMany(rows, { versions: Infinity, asOf: pushed.tso })),
      // The feed may have been sent beyond the saved position.
      ...(isAlive ? await store.table(name).getMany(rows, { versions: Infinity }) : []),
    ];
    work.begin(`checking ${name}`);
    try {
      return await isRedundant(cluster.table(name).scan(EVERY_VERSION), read, work);
    } catch (error) {
      if (error instanceof SnapshotTooOld) return false;
      throw error;
    }
  }

  /** Throws MigrationException if the cluster lacks a codec of the table. */
  async tryCodecs(schema: TableSchema): Promise<void> {
    const { cluster, store } = this.#run;
    const { storeId } = store.server.manifest.store;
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
   * Leaves an empty table that is the push's own. `save` records a snapshot's name before the table
   * is emptied. Throws MigrationException for a foreign table, unless it may be replaced.
   */
  async prepare(
    pushed: PushedTable,
    splits: readonly Uint8Array[],
    save: () => Promise<void>,
  ): Promise<void> {
    const { cluster, state, replace } = this.#run;
    const name = nameOf(pushed);
    if ((await this.inspect(name, pushed)).kind === 'foreign') {
      if (!replace) throw inUse([name], state);
      state.snapshots.push(await snapshotBeforeEmptying(cluster, name));
      await save();
    }
    await prepareEmpty(cluster, this.#marked(pushed.source.schema), splits);
    pushed.regions = (await sampleRegions(cluster, name)).regions;
  }

  /**
   * Takes a snapshot of the push's own table if it has a cell that the local one lacks, so that
   * emptying or dropping it loses nobody's write. A disabled table cannot be read, and gets one too.
   */
  async keepForeignCells(pushed: PushedTable, save: () => Promise<void>): Promise<void> {
    const { cluster, state } = this.#run;
    const name = nameOf(pushed);
    if ((await this.inspect(name, pushed)).kind !== 'own') return;
    if ((await cluster.admin.isEnabled(name)) && (await this.#holdsOnlyPushedCells(pushed))) return;
    state.snapshots.push(await snapshotBeforeEmptying(cluster, name));
    await save();
  }

  /** Gives the schema to a table that `inspect` has just found to be the push's own. */
  alter(schema: TableSchema): Promise<void> {
    return this.#run.cluster.admin.alterTable(specOf(this.#marked(schema)));
  }

  #marked(schema: TableSchema): TableSchema {
    return { ...schema, attributes: { ...schema.attributes, [OWNER]: this.#run.state.id } };
  }

  /** Drops the table if it is the push's own. */
  async drop(pushed: PushedTable): Promise<void> {
    const name = nameOf(pushed);
    if (mayDrop(await this.inspect(name, pushed))) await dropIfPresent(this.#run.cluster, name);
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
