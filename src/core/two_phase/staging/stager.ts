/**
 * Keeps the cells of large transactions in files until they are decided (stage_job.ts). The spills of
 * an OPEN transaction lie in txn/<id>/ and are deleted at open. A prepared one has `.staged` files
 * among its tables' files. The manifest records those, without a region, and the transaction before
 * the status table says PREPARED.
 *
 * The commit to the status table alone is the decision. The regions get the files in its step, with
 * its TSO. The manifest follows when the decision is on disk; after a crash in between, recovery
 * completes that.
 */
import { describeNewFile } from '../../engine/index.ts';
import type { TransactionHost, TableState } from '../../engine/index.ts';
import { FileNotFoundException, StoreException, invariant } from '../../../io/index.ts';
import { put, remove, removeSpills } from '../../../storage/manifest/index.ts';
import type { Edit, FileRecord, TransactionRecord } from '../../../storage/manifest/index.ts';
import { TransactionException } from '../../../base/model/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import { digestText } from '../cells.ts';
import { originOf } from '../origins.ts';
import { commitTransaction } from '../commit_step.ts';
import type { TransactionCommit } from '../commit_step.ts';
import { LookAgain } from '../conflicts.ts';
import type { TransactionKnobs } from '../knobs.ts';
import type { Ledger, LedgerRecord } from '../ledger.ts';
import { LATEST_FLAG, MARKERS_FLAG, buildCommitEdits } from './commit_edits.ts';
import { LateEntries } from './late_entries.ts';
import { withoutEntries } from './loaded_indexes.ts';
import type { LoadedIndexes } from './loaded_indexes.ts';
import { notifyWatches } from './row_keys.ts';
import { archivedStaged, pathsOfRecord, recordOfStaged } from './staged_files.ts';
import type { StagedFiles } from './staged_files.ts';
import { mergeJob, spillJob, spillsToMerge } from './spills.ts';
import { crcOfFiles, digestJob, sealJob } from './stage_job.ts';
import type { SealFamily, SealOutput, SealedFile } from './stage_job.ts';
import type { SharedMemory } from './staging.ts';
import { Txn } from '../txn.ts';

/** An open transaction spills when it has this many bytes in memory, at the latest. */
const SPILL_BYTES: number = 8 * 1024 * 1024;
/** All open transactions together may keep the memstore limit divided by this in memory. */
const MEMORY_SHARE = 4;

interface StagerDependencies {
  readonly memory: SharedMemory;
  readonly engine: TransactionHost;
  readonly ledger: Ledger;
  readonly knobs: () => TransactionKnobs;
}

export class Stager {
  readonly #engine: TransactionHost;
  readonly #ledger: Ledger;
  readonly #memory: SharedMemory;
  readonly #knobs: () => TransactionKnobs;
  #spills = 0;

  constructor({ engine, ledger, memory, knobs }: StagerDependencies) {
    this.#engine = engine;
    this.#ledger = ledger;
    this.#memory = memory;
    this.#knobs = knobs;
  }

  /** Returns whether the transaction is too large to keep its cells in the status table. */
  isLarge(txn: Txn): boolean {
    // A snapshot transaction reads its own cells, so they stay in memory.
    return txn.facts.isolation !== 'snapshot' && txn.bytes > this.#knobs().txn_spill_bytes;
  }

  // ---- open ---------------------------------------------------------------------------------------------------------

  /** Spills the transaction's cells to files if it, or all together, use too much memory. */
  async spillIfLarge(txn: Txn, memoryBytes: number): Promise<void> {
    if (txn.facts.isolation === 'snapshot') return;
    const threshold = this.#knobs().txn_spill_bytes;
    const spillBytes = Math.min(SPILL_BYTES, Math.max(1, threshold) * 32);
    const limit = this.#engine.settings.memstoreBytes / MEMORY_SHARE;
    const isFull = txn.batchBytes > threshold && memoryBytes > limit;
    if (txn.batchBytes <= spillBytes && !isFull) return;
    await this.#spill(txn);
  }

  async #spill(txn: Txn): Promise<void> {
    invariant(txn.facts.isolation !== 'snapshot', 'snapshot transactions stay in memory');
    const { env, layout } = this.#engine;
    const folder = layout.transaction(txn.facts.id);
    await env.fs.ensureFolder(folder);
    if (txn.staged !== null) await this.#mergeSpills(txn.staged, folder);
    const { batches } = txn;
    const spills = await env.executor.run(
      spillJob({ batches, prefix: this.#spillPrefix(folder), nowMs: this.#engine.oracle.nowMs() }),
    );
    txn.staged ??= { spills: [], files: [], bytes: 0, isVerified: true };
    txn.staged.spills.push(...spills);
    txn.batches = txn.batches.filter((batch) => !batches.includes(batch));
    this.#memory.give(batches);
    txn.batchBytes = txn.batches.reduce((sum, { buf }) => sum + buf.length, 0);
  }

  /** Merges spills if there are too many. Precedes a spill, so that a failure changes no load. */
  async #mergeSpills(staged: StagedFiles, folder: string): Promise<void> {
    const { env } = this.#engine;
    for (
      let spills = spillsToMerge(staged.spills);
      spills.length > 0;
      spills = spillsToMerge(staged.spills)
    ) {
      const merged = await env.executor.run(
        mergeJob({ spills, prefix: this.#spillPrefix(folder), nowMs: this.#engine.oracle.nowMs() }),
      );
      staged.spills = [...staged.spills.filter((spill) => !spills.includes(spill)), merged];
      for (const { path } of spills) await env.fs.remove(path);
    }
  }

  #spillPrefix(folder: string): string {
    return `${folder}/run-${++this.#spills}`;
  }

  // ---- prepare ------------------------------------------------------------------------------------------------------

  /**
   * Writes the files that the commit will install, and records them in the manifest. Throws
   * IllegalArgumentException for a record that an index could not follow.
   */
  async seal(txn: Txn, indexes: LoadedIndexes): Promise<void> {
    const { files, layout, manifest } = this.#engine;
    const staged = (txn.staged ??= { spills: [], files: [], bytes: 0, isVerified: true });
    // A failed prepare may have left files.
    await this.#discardFiles(txn.facts.id, staged.files, null);
    staged.files = [];
    txn.stagedRows.clear();
    const hold = (sealed: SealOutput | null): (() => Promise<void>) =>
      files.hold(sealed?.files.map(({ summary }) => layout.relative(summary.path)) ?? []);
    const own = await this.#writeFiles(txn);
    const releases = [hold(own)];
    try {
      const entries = indexes.isEmpty ? null : await this.#writeEntries(txn, indexes, own.files);
      releases.push(hold(entries));
      const all = [...own.files, ...(entries?.files ?? [])];
      const hasMarkers = own.hasLatestMarkers || entries?.hasLatestMarkers === true;
      for (const { summary } of all) await files.syncFolderOf(summary.path);
      const records = all.map((file) => this.#stagedRecord(file, hasMarkers));
      await manifest.commit([
        ...records.map((record) => put('file', record)),
        put('transaction', recordOfStaged(txn.facts, txn.digest, records)),
      ]);
      staged.files = records;
      staged.hasLateRecords = indexes.hasLateRecords;
      txn.indexCells = entries?.cells ?? 0;
      txn.digest = digestText(crcOfFiles(all));
    } finally {
      for (const release of releases) await release();
    }
    staged.bytes = staged.files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    txn.cells = own.cells;
    txn.isFresh = own.isFresh;
    txn.groups = [];
    txn.block = null;
  }

  async #writeFiles(txn: Txn): Promise<SealOutput> {
    // The seal job reads either spills or memory, not both.
    if ((txn.staged?.spills.length ?? 0) > 0 && txn.batches.length > 0) await this.#spill(txn);
    return this.#engine.env.executor.run(
      sealJob({
        families: await this.#familiesOf(txn),
        batches: txn.batches,
        timestamps: txn.facts.timestamps,
        loadedMs: new Map([...txn.requests].map(([seq, { loadedMs }]) => [seq, loadedMs])),
        nowMs: this.#engine.oracle.nowMs(),
      }),
    );
  }

  /** Writes the files of the index entries for the sealed records. */
  async #writeEntries(
    { facts }: Txn,
    indexes: LoadedIndexes,
    sealed: readonly SealedFile[],
  ): Promise<SealOutput> {
    // Holds the entries, so that they are spilled and sealed as loaded cells are. Its id only names
    // the folder of its spills.
    const { first: id } = await this.#engine.oracle.allocate(1);
    const own = new Txn({ ...facts, id, isolation: 'blind', timestamps: 'commit' });
    try {
      for (const file of sealed) {
        await indexes.readEntries(file, (builder) => {
          own.batches.push(builder.build(own.nextSeq++, 0, this.#memory));
          own.batchBytes += builder.sizeBytes;
          return this.spillIfLarge(own, 0);
        });
      }
      return await this.#writeFiles(own);
    } finally {
      this.#memory.give(own.batches);
      await this.#removeSpills(own);
    }
  }

  /** Deletes the spills, which a PREPARED transaction no longer needs. */
  async prepared(txn: Txn): Promise<void> {
    await this.#removeSpills(txn);
  }

  /** Returns the spills and target folders of each family. Throws if a table or family is gone. */
  async #familiesOf(txn: Txn): Promise<SealFamily[]> {
    const spills = new Map<string, string[]>();
    for (const { tableId, familyId, path } of txn.staged?.spills ?? []) {
      spills.getOrInsert(`${tableId}/${familyId}`, []).push(path);
    }
    for (const { tableId, familyId } of txn.batches.flatMap(({ stores }) => stores)) {
      spills.getOrInsert(`${tableId}/${familyId}`, []);
    }
    const families: SealFamily[] = [];
    for (const [key, paths] of spills) {
      const [tableId, familyId] = key.split('/').map(Number);
      families.push(await this.#familyOf(tableId!, familyId!, paths));
    }
    return families.sort((a, b) => a.tableId - b.tableId || a.familyId - b.familyId);
  }

  async #familyOf(tableId: number, familyId: number, spills: string[]): Promise<SealFamily> {
    const table = this.#engine.catalog.byId(tableId);
    const family = table?.families.find(({ id }) => id === familyId);
    if (table === undefined || family === undefined) {
      throw new FileNotFoundException(`table ${tableId} or its family ${familyId} was dropped`, '');
    }
    const { regions } = table;
    const folders: string[] = [];
    for (const region of regions) {
      const { path } = await this.#engine.files.place({ table, region, family });
      folders.push(path.slice(0, path.lastIndexOf('/')));
    }
    const startKeys = regions.map(({ startKey }) => startKey);
    return { tableId, familyId, settings: family.settings, spills, startKeys, folders };
  }

  #stagedRecord(file: SealedFile, hasMarkers: boolean): FileRecord {
    const { summary, tableId, familyId, hasLatest } = file;
    return {
      ...describeNewFile(summary),
      id: this.#engine.manifest.takeId('file'),
      tableId,
      regionId: null,
      familyId,
      path: this.#engine.layout.relative(summary.path),
      kind: 'staged',
      minWriteNumber: 0n,
      maxWriteNumber: 0n,
      flags: [
        ...(summary.hasTags ? ['tags'] : []),
        ...(hasLatest ? [LATEST_FLAG] : []),
        ...(hasLatest && hasMarkers ? [MARKERS_FLAG] : []),
      ],
      addedTso: 0n,
    };
  }

  async #removeSpills(txn: Txn): Promise<void> {
    if (txn.staged === null || txn.staged.spills.length === 0) return;
    txn.staged.spills = [];
    await removeSpills(this.#engine.env.fs, this.#engine.layout, txn.facts.id);
  }

  // ---- the decision -------------------------------------------------------------------------------------------------

  /**
   * Commits the ledger's rows and installs the files in the same step. Settles when the decision is
   * on disk. The manifest follows; after a crash in between, `recover` records the files.
   */
  async link(txn: Txn, commit: Omit<TransactionCommit, 'groups'>): Promise<void> {
    await this.#verify(txn);
    const { files = [], hasLateRecords } = txn.staged ?? {};
    if (hasLateRecords === false) return this.#commit(txn, commit, undefined);
    const late = await LateEntries.read(this.#engine, files, hasLateRecords === true);
    await late.around(() => this.#commit(txn, commit, late));
  }

  async #commit(
    txn: Txn,
    commit: Omit<TransactionCommit, 'groups'>,
    entries: LateEntries | undefined,
  ): Promise<void> {
    const files = txn.staged?.files ?? [];
    await commitTransaction(this.#engine, this.#ledger, {
      ...commit,
      groups: [],
      entries,
      // Its rows are not checked for markers of the same millisecond, which would hide its puts.
      isFresh: true,
      check: () => {
        commit.check?.();
        invariant(txn.state === 'PREPARED' && files.length > 0, 'a staged commit has its files');
        for (const { gate } of this.#tablesOf(files, commit)) {
          if (gate !== null) throw new LookAgain(gate);
        }
      },
      applied: (tso) => {
        commit.applied?.(tso);
        this.#install(txn, this.#tablesOf(files, commit), tso);
      },
    });
  }

  #install(txn: Txn, tables: readonly TableState[], tso: bigint): void {
    const { installer, oracle, logger } = this.#engine;
    const { id, label } = txn.facts;
    const staged = txn.staged?.files ?? [];
    // A put without timestamp in this millisecond would be hidden by a marker in the files.
    if (staged.some(({ flags }) => flags.includes(MARKERS_FLAG))) {
      oracle.closeMillisecond(physicalMsOf(tso));
    }
    installer
      .installVisible(tables, buildCommitEdits(this.#engine, id, staged, tso))
      .catch((error: unknown) => {
        logger.error({ label, error }, 'files of a committed transaction are not named');
      });
    for (const file of withoutEntries(this.#engine, staged)) notifyWatches(this.#engine, file);
  }

  #tablesOf(files: readonly FileRecord[], commit: Pick<TransactionCommit, 'gone'>): TableState[] {
    const ids = [...new Set(files.map(({ tableId }) => tableId))].sort((a, b) => a - b);
    return ids.map((id) => {
      const table = this.#engine.catalog.byId(id);
      if (table === undefined) throw commit.gone?.(id) ?? new Error(`table ${id} is gone`);
      return table;
    });
  }

  /**
   * Throws CorruptData unless the files have their sizes. Those that an earlier process prepared are
   * also read, once.
   */
  async #verify(txn: Txn): Promise<void> {
    const { staged } = txn;
    if (staged === null) return;
    await this.#checkFiles(txn);
    if (txn.corrupt !== null) throw new CorruptData(txn);
    if (staged.isVerified) return;
    const { env, layout } = this.#engine;
    const files = staged.files.map(({ tableId, familyId, path }) => ({
      ...originOf({ tableId, familyId }, txn.origins),
      path: layout.resolve(path),
    }));
    try {
      const { cells, crc } = await env.executor.run(digestJob({ files }));
      const sealed = txn.cells + txn.indexCells;
      if (cells !== sealed) txn.corrupt = `its files hold ${cells} cells, not ${sealed}`;
      else if (digestText(crc) !== txn.digest) {
        txn.corrupt = `its files have the digest ${digestText(crc)}, not ${txn.digest}`;
      }
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      txn.corrupt = `its files are damaged: ${error.message}`;
    }
    if (txn.corrupt !== null) throw new CorruptData(txn);
    staged.isVerified = true;
  }

  // ---- the end ------------------------------------------------------------------------------------------------------

  /** Removes the files of a transaction that the commit `tso` has aborted. */
  async discard(txn: Txn, tso: bigint): Promise<void> {
    if (txn.staged === null) return;
    const { spills, files } = txn.staged;
    if (spills.length > 0) {
      await removeSpills(this.#engine.env.fs, this.#engine.layout, txn.facts.id);
    }
    const isArchived = txn.preparedMs !== null && txn.corrupt === null;
    await this.#discardFiles(txn.facts.id, files, isArchived ? tso : null);
    txn.staged = null;
  }

  /** `abortedTso` is set if it was PREPARED: backups of earlier TSOs still need its files. */
  async #discardFiles(
    id: bigint,
    files: readonly FileRecord[],
    abortedTso: bigint | null,
  ): Promise<void> {
    const { manifest, archive } = this.#engine;
    const edits: Edit[] = files.map((file) => remove('file', file.id));
    // A damaged file in the archive would fail the next open and every incremental backup.
    const isKept = abortedTso !== null && (await this.#findDamage(files)) === null;
    const kept = isKept ? archivedStaged(id, files, abortedTso) : [];
    for (const record of archive.copiesOf(kept)) edits.push(put('file', record));
    if (manifest.get('transaction', id) !== undefined) edits.push(remove('transaction', id));
    if (edits.length === 0) return;
    const release = this.#engine.files.hold(files.map(({ path }) => path));
    try {
      await manifest.commit(edits);
    } finally {
      await release();
    }
  }

  /**
   * Returns the status table's record of each transaction that the manifest has as prepared. Throws
   * TXN_LEDGER_CORRUPT.
   */
  async fates(): Promise<ReadonlyMap<bigint, LedgerRecord | null>> {
    const fates = new Map<bigint, LedgerRecord | null>();
    for (const { id } of this.#preparedRecords()) fates.set(id, await this.#ledger.byId(id));
    return fates;
  }

  #preparedRecords(): TransactionRecord[] {
    return [...this.#engine.manifest.all('transaction')].filter(
      ({ state }) => state === 'PREPARED',
    );
  }

  /**
   * Deletes spills, completes the committed transactions, and discards the files of the others that
   * are not prepared.
   */
  async recover(
    prepared: readonly Txn[],
    fates: ReadonlyMap<bigint, LedgerRecord | null>,
  ): Promise<void> {
    const { manifest, env, layout } = this.#engine;
    await removeSpills(env.fs, layout, null);
    const byId = new Map(prepared.map((txn) => [txn.facts.id, txn]));
    for (const record of this.#preparedRecords()) {
      if ((byId.get(record.id)?.staged ?? null) !== null) continue;
      const kept = fates.get(record.id) ?? null;
      if (kept !== null && (await this.#finishIfCommitted(record, kept))) continue;
      const files = record.fileIds.flatMap((id) => manifest.get('file', id) ?? []);
      const wasPrepared = kept !== null && kept.preparedMs !== null;
      // The TSO of the abort is unknown, so the current one serves as its upper bound.
      await this.#discardFiles(record.id, files, wasPrepared ? this.#engine.oracle.cursor() : null);
    }
    for (const txn of prepared) await this.takeOver(txn);
  }

  async #finishIfCommitted(record: TransactionRecord, kept: LedgerRecord): Promise<boolean> {
    if (kept.state !== 'COMMITTED' || kept.tso === null) return false;
    const files = record.fileIds.flatMap((id) => this.#engine.manifest.get('file', id) ?? []);
    await this.#finishLink(record, files, BigInt(kept.tso));
    return true;
  }

  /**
   * With a damaged status table, completes the transactions that are known to be committed. Returns
   * the labels whose records are unreadable.
   */
  async finishKnown(): Promise<string[]> {
    const unknown: string[] = [];
    for (const record of this.#preparedRecords()) {
      try {
        const kept = await this.#ledger.byId(record.id);
        if (kept !== null) await this.#finishIfCommitted(record, kept);
      } catch (error) {
        if (!(error instanceof TransactionException)) throw error;
        unknown.push(record.label);
      }
    }
    return unknown;
  }

  /** Loads a prepared transaction's files from the manifest, and checks their sizes. */
  async takeOver(txn: Txn): Promise<void> {
    const { manifest } = this.#engine;
    if (txn.staged === null) return;
    const record = manifest.get('transaction', txn.facts.id);
    const ids = record?.state === 'PREPARED' ? record.fileIds : [];
    const files = ids.flatMap((id) => manifest.get('file', id) ?? []);
    txn.staged.files = files;
    txn.staged.bytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    await this.#checkFiles(txn);
    if (files.length === 0) txn.corrupt ??= 'the manifest does not name its files';
  }

  async #checkFiles(txn: Txn): Promise<void> {
    txn.corrupt = (await this.#findDamage(txn.staged?.files ?? [])) ?? txn.corrupt;
  }

  /** Describes the first file that is missing or has a wrong size. Returns null if there is none. */
  async #findDamage(files: readonly FileRecord[]): Promise<string | null> {
    const { env, layout } = this.#engine;
    for (const { path, sizeBytes } of files) {
      const stat = await env.fs.stat(layout.resolve(path));
      if (stat === null) return `its file ${path} is missing`;
      if (stat.sizeBytes === sizeBytes) continue;
      return `its file ${path} has ${stat.sizeBytes} bytes, not ${sizeBytes}`;
    }
    return null;
  }

  /** Installs the files of a commit that is in the WAL but not yet in the manifest. */
  async #finishLink(
    record: TransactionRecord,
    files: readonly FileRecord[],
    tso: bigint,
  ): Promise<void> {
    const { catalog, installer } = this.#engine;
    await installer.install({
      tables: [...new Set(files.flatMap(({ tableId }) => catalog.byId(tableId) ?? []))],
      changes: 'table',
      plan: () => ({ edits: buildCommitEdits(this.#engine, record.id, files, tso) }),
    });
  }

  /**
   * Drops the manifest's record of a committed transaction once one of its files is gone. The
   * change feed then reports a gap.
   */
  async sweep(): Promise<void> {
    const { manifest } = this.#engine;
    const done = [...manifest.all('transaction')].filter(({ state }) => state === 'COMMITTED');
    if (done.length === 0) return;
    const named = new Set<string>();
    for (const { path } of manifest.all('file')) named.add(path);
    const gone = done.filter((record) => pathsOfRecord(record).some((path) => !named.has(path)));
    if (gone.length > 0) await manifest.commit(gone.map(({ id }) => remove('transaction', id)));
  }

  async close(): Promise<void> {
    const { env, layout } = this.#engine;
    if (this.#spills > 0) await removeSpills(env.fs, layout, null);
  }
}

/** Staged files are damaged. The decider turns this into TXN_DATA_CORRUPT. */
export class CorruptData extends Error {
  constructor(txn: Txn) {
    super(txn.corrupt ?? 'its cells are damaged');
  }
}
