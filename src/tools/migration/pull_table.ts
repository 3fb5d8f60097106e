/** The checks and the copy of one table of a pull. */
import type { Work } from '../common/index.ts';
import { equalBytes } from '../../base/cell/index.ts';
import { encodeCellBlock, scanWithRecordTtls } from '../../client/index.ts';
import type { ClusterConnection } from '../../client/index.ts';
import { withoutEntries, parseTable } from '../../base/model/index.ts';
import type { Cell, ScanOptions, TableDescription } from '../../base/model/index.ts';
import { ASYNC_WAL, mutationOfBlock } from '../../base/mutation/index.ts';
import { isRedundant } from './compare.ts';
import { EVERY_VERSION, SAVE_EVERY_MS, copyCells, passesOf } from './copy.ts';
import type { CopyPass } from './copy.ts';
import { takeCopyPoint } from './copy_point.ts';
import { MigrationException } from './errors.ts';
import { readFollowing, saveFollowedCopy } from './following.ts';
import { checkCluster, sampleRegions } from './identity.ts';
import type { RegionSample } from './identity.ts';
import type { LocalStore } from './local_store.ts';
import { whyUnreplicated } from './peer.ts';
import { planPull } from './pull_plan.ts';
import type { PullAction, PullFacts } from './pull_plan.ts';
import { fingerprint, readPosition, savePosition } from './pull_position.ts';
import type { PullTargets } from './pull_targets.ts';
import { nameOf, readPushState } from './push_state.ts';
import { isOccupied, localSchemaOf, specOf } from './schemas.ts';

/** How often one run begins a table that is replaced on the cluster while it is copied. */
const COPIES_MAX = 3;

/** One run of the command. */
export interface PullRun {
  readonly store: LocalStore;
  readonly cluster: ClusterConnection;
  readonly work: Work;
  readonly targets: PullTargets;
  readonly url: string;
  readonly clusterId: string;
  readonly range: Pick<ScanOptions, 'start' | 'stop' | 'prefix'>;
  readonly replace: boolean;
  readonly isFollowing: boolean;
}

/** Ends a copy whose source may no longer be the table that it began with. */
class SourceReplaced extends Error {}

export class TablePull {
  readonly name: string;
  readonly #run: PullRun;
  #source!: TableDescription;
  #regions!: RegionSample;
  /** The scans that remain; null until the local table is ready for them. */
  #passes: CopyPass[] | null = null;
  /** The fingerprint of the copy; null while the local table is not the pull's. */
  #of: string | null = null;

  constructor(run: PullRun, name: string) {
    this.#run = run;
    this.name = name;
  }

  /** Whether `copy` would continue the copy of an earlier run. */
  get isResumable(): boolean {
    return this.#passes !== null;
  }

  /** Returns what `copy` would do, and changes nothing. Throws MigrationException for a refusal. */
  async check(mayResume: boolean): Promise<PullAction> {
    const { store, clusterId, replace, isFollowing } = this.#run;
    const engine = store.engine;
    await this.#readSource();
    if (readPushState(engine)?.tables.map(nameOf).includes(this.name) === true) {
      this.#refuse('it belongs to a push of this store. Run cellar push --cancel first');
    }
    if (!isFollowing && readFollowing(engine)?.tables.includes(this.name) === true) {
      this.#refuse('it follows a cluster. Run cellar pull --unfollow first');
    }
    const position = mayResume && !replace ? readPosition(engine, this.#request()) : null;
    if (position === null) return this.#plan('none');
    this.#of = fingerprint(engine, this.#request());
    const { origin, passes } = position;
    const { isSameTable } = await sampleRegions(this.#run.cluster, this.name, origin?.regions);
    if (isSameTable && origin?.clusterId === clusterId) {
      this.#passes = [...passes];
      return this.#plan('resumable');
    }
    return this.#plan((await this.#isLocalRedundant()) ? 'redundant' : 'orphaned');
  }

  /**
   * Copies the table, or the rest of it. `clusterClock` is null unless the store is to follow it.
   * Throws MigrationException if the local table is replaced meanwhile, or the cluster.
   */
  async copy(clusterClock: (() => number) | null): Promise<void> {
    this.#run.work.begin(this.name);
    for (let copies = 1; copies <= COPIES_MAX; copies++) {
      try {
        return await this.#copyRest(this.#passes ?? (await this.#begin(clusterClock)));
      } catch (error) {
        if (!(error instanceof SourceReplaced)) throw error;
        this.#passes = null;
      }
    }
    this.#refuse('it is truncated or replaced on the cluster again and again. Pull it later');
  }

  /** Whether the cluster encrypts a family of the table. It is known after `check`. */
  get isEncrypted(): boolean {
    return this.#source.families.some(({ attributes }) => attributes['ENCRYPTION'] !== undefined);
  }

  #refuse(why: string): never {
    throw new MigrationException(`cannot pull table ${this.name}: ${why}`);
  }

  #request(): { url: string; source: TableDescription; range: object } {
    return { url: this.#run.url, source: this.#source, range: this.#run.range };
  }

  async #readSource(): Promise<void> {
    const { cluster, isFollowing } = this.#run;
    // In this order, a table that is replaced between the two calls fails the next confirmation.
    this.#regions = (await sampleRegions(cluster, this.name)).regions;
    this.#source = withoutEntries(await cluster.admin.describeTable(this.name));
    if (!this.#source.enabled) {
      this.#refuse('it is disabled on the cluster. Enable it, or leave it out with --tables');
    }
    const why = isFollowing ? whyUnreplicated(this.#source) : null;
    if (why !== null) this.#refuse(why);
    // Throws for a schema that a local table cannot have.
    parseTable(specOf(localSchemaOf(this.#source)));
  }

  /** Looks at the local table and returns the action. Throws MigrationException for a refusal. */
  async #plan(earlier: PullFacts['earlier']): Promise<PullAction> {
    const { store, replace } = this.#run;
    const vacant = (await store.admin.tableExists(this.name)) ? 'empty' : 'absent';
    const local = (await isOccupied(store, this.name)) ? 'occupied' : vacant;
    const action = planPull({ local, earlier, replace });
    return typeof action === 'string' ? action : this.#refuse(action.refusal);
  }

  #checkOwn(): void {
    if (fingerprint(this.#run.store.engine, this.#request()) === this.#of) return;
    this.#refuse('the local table was dropped, emptied or altered during the pull. Pull it again');
  }

  #isLocalRedundant(): Promise<boolean> {
    const { store, cluster, work } = this.#run;
    const read = (rows: Uint8Array[]) =>
      cluster.table(this.name).getMany(rows, { versions: Infinity });
    work.begin(`checking ${this.name}`);
    return isRedundant(store.table(this.name).scan(EVERY_VERSION), read, work);
  }

  /** Makes the local table ready for a copy from the start, and returns the scans. */
  async #begin(clusterClock: (() => number) | null): Promise<CopyPass[]> {
    const { store, cluster, targets } = this.#run;
    const engine = store.engine;
    // Both sides may have changed while earlier tables were copied.
    await this.#checkCluster();
    if (this.#of === null) await this.#plan('none');
    else this.#checkOwn();
    await this.#readSource();
    await targets.prepare(this.#source);
    this.#of = fingerprint(engine, this.#request());
    if (clusterClock !== null) {
      const tableId = engine.catalog.get(this.name).id;
      const point = await takeCopyPoint(cluster, this.name, clusterClock);
      await saveFollowedCopy(engine, this.name, { ...point, tableId });
    }
    return (this.#passes = passesOf(this.#source));
  }

  async #copyRest(passes: CopyPass[]): Promise<void> {
    const { store, cluster, work, range, clusterId } = this.#run;
    let savedMs = 0;
    const save = async (): Promise<void> => {
      await this.#confirmSource();
      this.#checkOwn();
      const origin = { clusterId, regions: this.#regions };
      await savePosition(store.engine, this.name, { of: this.#of!, passes, origin });
      savedMs = work.elapsedMs;
    };
    const write = async (cells: readonly Cell[]): Promise<void> => {
      await this.#writeRows(cells);
      passes[0] = { ...passes[0]!, start: cells.at(-1)!.row };
      if (work.elapsedMs - savedMs >= SAVE_EVERY_MS) await save();
    };
    for (await save(); passes.length > 0; await save()) {
      const scan = { ...EVERY_VERSION, ...range, ...passes[0] };
      const scanner = scanWithRecordTtls(cluster.table(this.name), this.#source, scan);
      await copyCells(scanner, write, work);
      passes.shift();
    }
  }

  async #checkCluster(): Promise<void> {
    const { cluster, url, clusterId } = this.#run;
    await checkCluster(cluster, { url, expected: clusterId, remedy: 'pull again' });
  }

  /** A scan that loses its region goes on in whatever table has the name by then. */
  async #confirmSource(): Promise<void> {
    await this.#checkCluster();
    const found = await sampleRegions(this.#run.cluster, this.name, this.#regions);
    if (!found.isSameTable) throw new SourceReplaced();
    this.#regions = found.regions;
  }

  /** Writes each row's cells as one commit, without waiting for the disk. */
  async #writeRows(cells: readonly Cell[]): Promise<void> {
    const { engine, service } = this.#run.store;
    this.#checkOwn();
    const { id } = engine.catalog.get(this.name);
    await this.#run.targets.keepEndangered(this.name, cells);
    for (let from = 0, to = 1; from < cells.length; to++) {
      const { row } = cells[from]!;
      if (to < cells.length && equalBytes(cells[to]!.row, row)) continue;
      if (engine.catalog.find(this.name)?.id !== id) this.#checkOwn();
      const ofRow = cells.slice(from, to);
      const mutation = mutationOfBlock(row, encodeCellBlock(ofRow), ASYNC_WAL);
      await service.mutations.mutateRow(this.name, [mutation], null);
      this.#run.targets.noteWritten(this.name, ofRow);
      from = to;
    }
  }
}
