/**
 * Removes a table's deleted data from the data folder: from the WAL, the store files, the history
 * and the manifest. Each step is an ordinary durable change, so an interrupted vacuum leaves a
 * valid store and can be repeated. Whatever a pin, snapshot, backup chain or feed needs is kept,
 * and reported by `vacuum_holders.ts`.
 */
import { highOf, lowOf } from '../../../base/cell/index.ts';
import { DiskFullException, Mutex, parentOf } from '../../../io/index.ts';
import {
  LEDGER_TABLE,
  familyFolders,
  storeFilePaths,
  sumFileBytes,
} from '../../../storage/manifest/index.ts';
import type { FileRecord } from '../../../storage/manifest/index.ts';
import {
  TableNotFoundException,
  canonicalTableName,
  isHiddenTable,
} from '../../../base/model/index.ts';
import type { VacuumHolder, VacuumResult } from '../../../base/model/index.ts';
import { LogReader } from '../../../storage/wal/index.ts';
import { createWaiver, measureFreeBytes, waitForReaders } from '../background/disk_space.ts';
import type { Background } from '../background/scheduler.ts';
import type { CommitQueue } from '../commit/commit_queue.ts';
import type { Installer } from '../install/installer.ts';
import { hiddenName } from '../state/catalog.ts';
import type { Catalog } from '../state/catalog.ts';
import type { PastTables } from '../state/past_tables.ts';
import type { ReadPoint } from '../state/read_point.ts';
import type { TableState } from '../state/table_state.ts';
import type { Watches } from '../watch/watches.ts';
import { inferLineage, recordLineage } from './lineage.ts';
import { findCopies, findHolders } from './vacuum_holders.ts';
import type { HolderDependencies } from './vacuum_holders.ts';
import { planVacuum } from './vacuum_plan.ts';
import type { VacuumPlan } from './vacuum_plan.ts';

interface VacuumDependencies extends HolderDependencies {
  readonly catalog: Catalog;
  readonly past: PastTables;
  readonly queue: CommitQueue;
  readonly readPoint: ReadPoint;
  readonly installer: Installer;
  readonly background: Background;
  readonly watches: Pick<Watches, 'of'>;
}

export class Vacuum {
  /**
   * Set by `two_phase`. Erases the cells of decided transactions from the status table, and returns
   * the transactions that still hold cells.
   */
  eraseTransactions: () => Promise<VacuumHolder[]> = () => Promise.resolve([]);
  /** Set by `two_phase`. Returns the same transactions, and erases nothing. */
  listTransactions: () => VacuumHolder[] = () => [];
  readonly #deps: VacuumDependencies;
  readonly #mutex = new Mutex();

  constructor(deps: VacuumDependencies) {
    this.#deps = deps;
  }

  /**
   * Vacuums the table, and the dropped tables of that name, after the vacuums under way. Throws
   * TableNotFoundException, and what a flush, a compaction or a manifest commit throws.
   */
  run(name: string): Promise<VacuumResult> {
    const { waivers } = this.#deps.background.compactor;
    return this.#mutex.run(() => this.#run(name).finally(() => waivers.clear()));
  }

  /** Returns what `run` would do, and changes nothing. Throws TableNotFoundException. */
  async preview(name: string): Promise<VacuumPlan> {
    if (isHiddenTable(name)) throw new TableNotFoundException(`Table '${name}' was not found`);
    const { files, readPoint } = this.#deps;
    const tables = this.#tablesNamed(name);
    const unremoved = files.unnamed([...new Set(await this.#listFiles(tables))]);
    const horizon = readPoint.appliedTso + 1n;
    const facts = { table: tables[0]!, horizon, firstSegment: 0, unremoved };
    const holders = [...(await findHolders(this.#deps, facts)), ...this.listTransactions()];
    return { ...(await this.#plan(tables)), holders };
  }

  async #plan(tables: readonly TableState[]): Promise<Omit<VacuumPlan, 'holders'>> {
    const { log } = this.#deps;
    const { name, settings } = tables[0]!;
    return planVacuum({
      table: name,
      live: this.#filesOf(tables.filter(({ current }) => current.droppedTso === null)),
      dropped: this.#filesOf(tables.filter(({ current }) => current.droppedTso !== null)),
      isCompactionEnabled: settings.compactionEnabled,
      walSegments: log?.segments.length ?? 0,
      freeBytes: await measureFreeBytes(this.#deps),
    });
  }

  async #run(name: string): Promise<VacuumResult> {
    const { catalog, manifest, past } = this.#deps;
    const tables = this.#tablesNamed(name);
    const table = tables[0]!;
    const { isShortOfSpace } = await this.#plan(tables);
    const transactions = await this.eraseTransactions();
    // Lineage is inferred from shared files, so record it before the compaction rewrites them.
    const edits = recordLineage(manifest, inferLineage(manifest));
    if (isShortOfSpace) await this.#saveSpace(tables);
    if (edits.length > 0) await this.#withSpace(tables, () => manifest.commit(edits));
    const firstSegment = await this.#withSpace(tables, () => this.#renewLog(table));
    const before = this.#filesOf(tables);
    const ledger = catalog.find(hiddenName(LEDGER_TABLE));
    const all = ledger === undefined ? tables : [...tables, ledger];
    const paths = new Set<string>();
    const horizon = await this.#withSpace(tables, async () => {
      for (const path of await this.#listFiles(all)) paths.add(path);
      return this.#compactWithoutHistory(all);
    });
    await manifest.rewrite();
    const unremoved = await this.#settleRemovals(all, paths);
    const facts = { table, horizon, firstSegment, unremoved };
    return {
      table: table.name,
      oldestReadableTso: past.floors.earliest(table.id),
      bytesBefore: sumFileBytes(before),
      bytesAfter: sumFileBytes(this.#filesOf(tables)),
      holders: [...(await findHolders(this.#deps, facts)), ...transactions],
    };
  }

  /** Returns the live table, if any, then the dropped ones: a truncate or restore leaves one too. */
  #tablesNamed(name: string): TableState[] {
    const { catalog, past, queue, manifest } = this.#deps;
    queue.admission.checkTakesWrites();
    const canonical = canonicalTableName(name);
    const dropped = past.dropped.flatMap(({ table }) => (table.name === canonical ? [table] : []));
    if (catalog.find(name) !== undefined) return [catalog.get(name), ...dropped];
    if (dropped.length > 0) return dropped.toReversed();
    const copies = new Set(findCopies(manifest, canonical).map((one) => `${one.kind} ${one.name}`));
    throw new TableNotFoundException(
      `Table '${canonical}' was not found. If it was dropped, ${[...copies, 'the WAL'].join(', ')} and the manifest may still hold its data: create an empty table of that name and vacuum it`,
    );
  }

  #filesOf(tables: readonly TableState[]): FileRecord[] {
    const { manifest } = this.#deps;
    return tables.flatMap(({ regions }) => regions.flatMap(({ id }) => [...manifest.filesOf(id)]));
  }

  /** Runs `step`. On a full disk, saves space and tries again. */
  async #withSpace<T>(tables: readonly TableState[], step: () => Promise<T>): Promise<T> {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof DiskFullException)) throw error;
      await this.#saveSpace(tables);
      return step();
    }
  }

  /**
   * Gives up the history that is there already, and lets the tables' compactions write none until
   * the vacuum ends. That is not the default, because a transaction that begins while such a
   * compaction is being installed finds its snapshot too old.
   */
  async #saveSpace(tables: readonly TableState[]): Promise<void> {
    const { background, archive } = this.#deps;
    await this.#giveUpHistory(tables);
    // The WAL also shows the SKIP_WAL commits that an earlier release flushed without a record.
    const hasSkipped = (await this.#firstSkippedOfChains()) !== null;
    for (const table of tables) {
      const waiver = createWaiver(this.#deps, table);
      const holds = (): boolean =>
        waiver.holds() && !(hasSkipped && archive.chainsNeedAbove() !== null);
      background.compactor.waivers.set(table, { ...waiver, holds });
    }
  }

  /** Moves the WAL to a new file and releases the older ones. Returns the first new segment. */
  async #renewLog(table: TableState): Promise<number> {
    const { log, catalog, background } = this.#deps;
    if (log === null) {
      await background.flushTable(table);
      return 0;
    }
    // Recovery and the feed learn from the WAL's records how far it reaches, so the old segments
    // stay until the new one has a record.
    const hold = log.hold(0, 0);
    let firstSegment: number;
    try {
      firstSegment = await log.rollToNewFile();
      await this.#mark(table);
    } finally {
      hold.release();
    }
    // All tables share the WAL.
    for (const other of [...catalog.tables()]) await background.flushTable(other);
    await background.releaseLogAgain();
    return firstSegment;
  }

  /** Commits a control record. Returns its TSO once that is durable and visible. */
  async #mark({ name }: TableState): Promise<bigint> {
    const { installer, log } = this.#deps;
    const tso = await installer.commitControl({ kind: 'vacuum', table: name }, () => []);
    await log?.sync();
    return tso;
  }

  /** Returns the TSO up to which the history would be gone if nobody needed it. */
  async #compactWithoutHistory(tables: readonly TableState[]): Promise<bigint> {
    const { background, watches } = this.#deps;
    for (const table of tables) {
      await background.flushTable(table);
      await background.compactTable(table, true);
      // The watches check these rewrites against the history, and would be reset without it.
      await watches.of(table.name)?.checks.settled;
    }
    return this.#giveUpHistory(tables);
  }

  async #giveUpHistory(tables: readonly TableState[]): Promise<bigint> {
    const { background, pins } = this.#deps;
    const tso = await this.#mark(tables[0]!);
    await waitForReaders(this.#deps.env, () => pins.olderThan(tso).some(({ isPin }) => !isPin));
    const skipped = await this.#firstSkippedOfChains();
    await background.history.giveUp(tables, skipped !== null && skipped < tso ? skipped : tso);
    return tso;
  }

  /**
   * Returns the first SKIP_WAL commit that a backup chain has yet to take, or null. An incremental
   * backup finds such commits in the files, and is refused once their history is gone.
   */
  async #firstSkippedOfChains(): Promise<bigint | null> {
    const { env, layout, archive, log } = this.#deps;
    const from = archive.chainsNeedAbove();
    if (from === null || log === null) return null;
    const options = { fromHigh: highOf(from), fromLow: lowOf(from), writer: log };
    using _hold = archive.hold(from, 'vacuum');
    await using reader = new LogReader(env, [layout.archivedWal, layout.wal], options);
    const { record } = reader;
    const end = this.#deps.readPoint.appliedTso;
    while (await reader.nextBatch()) {
      while (reader.next()) {
        if (record.hasSkipped && record.skippedLast > from) return record.skippedFirst;
        if (record.tso > end) return null;
      }
    }
    return null;
  }

  /** Returns the files in the tables' folders, and those that the tables have in other folders. */
  async #listFiles(tables: readonly TableState[]): Promise<string[]> {
    const { env, layout } = this.#deps;
    const folders = tables.map(({ name }) => `${layout.table(name)}/`);
    const paths = this.#filesOf(tables).map(({ path }) => layout.resolve(path));
    for await (const path of storeFilePaths(env.fs, layout)) {
      if (folders.some((folder) => path.startsWith(folder))) paths.push(path);
    }
    return paths;
  }

  /**
   * Waits for the removal of the tables' retired files, and syncs their folders: a file that came
   * back after a power failure would go to lost+found. Returns the files that are still on the disk
   * although the manifest does not name them.
   */
  async #settleRemovals(
    tables: readonly TableState[],
    oldPaths: ReadonlySet<string>,
  ): Promise<string[]> {
    const { env, files, layout } = this.#deps;
    // A newer file that is neither named nor in use is being written by a flush or compaction.
    const used = (await this.#listFiles(tables)).filter((path) => files.isInUse(path));
    const paths = [...new Set([...oldPaths, ...used])];
    await waitForReaders(env, () => files.unnamed(paths).some((path) => files.isInUse(path)));
    await files.removalsSettled();
    const unremoved: string[] = [];
    for (const path of files.unnamed(paths)) {
      if ((await env.fs.stat(path)) !== null) unremoved.push(path);
    }
    const folders = new Set(paths.map(parentOf));
    for (const { name } of tables) {
      for await (const folder of familyFolders(env.fs, layout, name)) folders.add(folder);
    }
    for (const folder of folders) await files.syncNearest(folder);
    return unremoved;
  }
}
