/**
 * Transactions that are too large for memory: their cells lie in files until they are decided (stage_job.ts). Runs of open
 * ones lie in txn/<id>/ and are swept at open. The files of a prepared one lie where its tables' files lie, named `.staged`;
 * the manifest names them, of no region, and the transaction, before the ledger says PREPARED.
 *
 * The decision is the ledger's commit alone. In its very step the regions get the files, with the commit's stamp; their
 * records follow when the decision is on the disk. A crash in between is made good at open.
 */
import { rowOfKey } from '../../cell/index.ts';
import type { TransactionHost, TableState } from '../../engine/index.ts';
import { FileNotFoundException, StoreException, invariant } from '../../io/index.ts';
import { put, remove, removeRuns } from '../../manifest/index.ts';
import type { Edit, FileRecord, TransactionRecord } from '../../manifest/index.ts';
import { TransactionException } from '../../model/index.ts';
import { digestText } from '../cells.ts';
import { originOf } from '../origins.ts';
import { commitTransaction } from '../commit_step.ts';
import type { TransactionCommit } from '../commit_step.ts';
import { LookAgain } from '../conflicts.ts';
import type { TransactionKnobs } from '../knobs.ts';
import type { Ledger, LedgerRecord } from '../ledger.ts';
import { LATEST_FLAG, MARKERS_FLAG, buildCommitEdits } from './commit_edits.ts';
import { archivedStaged, pathsOfRecord, recordOfStaged } from './staged_files.ts';
import type { StagedFiles } from './staged_files.ts';
import { mergeJob, runJob, runsToMerge } from './runs.ts';
import { digestJob, sealJob } from './stage_job.ts';
import type { SealFamily, SealedFile } from './stage_job.ts';
import type { SharedMemory } from './staging.ts';
import type { Txn } from '../txn.ts';

/** An open transaction keeps so much in memory once it is to be staged. */
const RUN_BYTES: number = 8 * 1024 * 1024;
/** Of the memstores' limit: what all open transactions keep in memory. */
const MEMORY_SHARE = 4;

export interface StagerParts {
  readonly memory: SharedMemory;
  readonly server: TransactionHost;
  readonly ledger: Ledger;
  readonly knobs: () => TransactionKnobs;
}

export class Stager {
  readonly #server: TransactionHost;
  readonly #ledger: Ledger;
  readonly #memory: SharedMemory;
  readonly #knobs: () => TransactionKnobs;
  #runs = 0;

  constructor({ server, ledger, memory, knobs }: StagerParts) {
    this.#server = server;
    this.#ledger = ledger;
    this.#memory = memory;
    this.#knobs = knobs;
  }

  /** More cells than are kept in the ledger. */
  isLarge(txn: Txn): boolean {
    // The rows of a snapshot transaction are looked at one by one: they stay in memory.
    return txn.facts.isolation !== 'snapshot' && txn.bytes > this.#knobs().txn_spill_bytes;
  }

  // ---- open ---------------------------------------------------------------------------------------------------------

  /** Writes what the transaction has in memory into a run if that is much, or all together have too much there. */
  async spillIfLarge(txn: Txn, memoryBytes: number): Promise<void> {
    if (txn.facts.isolation === 'snapshot') return;
    const spill = this.#knobs().txn_spill_bytes;
    const runBytes = Math.min(RUN_BYTES, Math.max(1, spill) * 32);
    const limit = this.#server.settings.memstoreBytes / MEMORY_SHARE;
    const isFull = txn.batchBytes > spill && memoryBytes > limit;
    if (txn.batchBytes <= runBytes && !isFull) return;
    await this.#spill(txn);
  }

  async #spill(txn: Txn): Promise<void> {
    invariant(txn.facts.isolation !== 'snapshot', 'snapshot transactions stay in memory');
    const { env, layout } = this.#server;
    const folder = layout.transaction(txn.facts.id);
    await env.fs.ensureFolder(folder);
    if (txn.staged !== null) await this.#mergeRuns(txn.staged, folder);
    const { batches } = txn;
    const runs = await env.executor.run(
      runJob({ batches, prefix: this.#runPrefix(folder), nowMs: this.#server.oracle.nowMs() }),
    );
    txn.staged ??= { runs: [], files: [], bytes: 0, isVerified: true };
    txn.staged.runs.push(...runs);
    txn.batches = txn.batches.filter((batch) => !batches.includes(batch));
    this.#memory.give(batches);
    txn.batchBytes = txn.batches.reduce((sum, { buf }) => sum + buf.length, 0);
  }

  /** Before a spill, so that one that fails leaves what was loaded as it is. */
  async #mergeRuns(staged: StagedFiles, folder: string): Promise<void> {
    const { env } = this.#server;
    for (let runs = runsToMerge(staged.runs); runs.length > 0; runs = runsToMerge(staged.runs)) {
      const merged = await env.executor.run(
        mergeJob({ runs, prefix: this.#runPrefix(folder), nowMs: this.#server.oracle.nowMs() }),
      );
      staged.runs = [...staged.runs.filter((run) => !runs.includes(run)), merged];
      for (const { path } of runs) await env.fs.remove(path);
    }
  }

  #runPrefix(folder: string): string {
    return `${folder}/run-${++this.#runs}`;
  }

  // ---- prepare ------------------------------------------------------------------------------------------------------

  /** Makes the files that the commit will link, and has the manifest name them. */
  async seal(txn: Txn): Promise<void> {
    const { env, files, layout, manifest } = this.#server;
    const staged = (txn.staged ??= { runs: [], files: [], bytes: 0, isVerified: true });
    // Runs and memory are not read together.
    if (staged.runs.length > 0 && txn.batches.length > 0) await this.#spill(txn);
    // Of a prepare that failed.
    await this.#discardFiles(txn.facts.id, staged.files, null);
    staged.files = [];
    const families = await this.#familiesOf(txn);
    const sealed = await env.executor.run(
      sealJob({
        families,
        batches: txn.batches,
        timestamps: txn.facts.timestamps,
        loadedMs: new Map([...txn.requests].map(([seq, { loadedMs }]) => [seq, loadedMs])),
        nowMs: this.#server.oracle.nowMs(),
      }),
    );
    const paths = sealed.files.map(({ summary }) => layout.relative(summary.path));
    const release = files.hold(paths);
    try {
      for (const { summary } of sealed.files) await files.syncFolderOf(summary.path);
      const records = sealed.files.map((file) => this.#stagedRecord(file, sealed.hasLatestMarkers));
      await manifest.commit([
        ...records.map((record) => put('file', record)),
        put('transaction', recordOfStaged(txn.facts, txn.digest, records)),
      ]);
      staged.files = records;
    } finally {
      await release();
    }
    staged.bytes = staged.files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    txn.cells = sealed.cells;
    txn.isFresh = sealed.isFresh;
    txn.digest = digestText(sealed.crc);
    txn.groups = [];
    txn.block = null;
  }

  /** It is PREPARED: its runs are needed no more. */
  async prepared(txn: Txn): Promise<void> {
    await this.#removeRuns(txn);
  }

  /** Where each family's cells go. Throws when a table or family is gone. */
  async #familiesOf(txn: Txn): Promise<SealFamily[]> {
    const runs = new Map<string, string[]>();
    for (const { tableId, familyId, path } of txn.staged?.runs ?? []) {
      const key = `${tableId}/${familyId}`;
      runs.set(key, [...(runs.get(key) ?? []), path]);
    }
    for (const { tableId, familyId } of txn.batches.flatMap(({ stores }) => stores)) {
      const key = `${tableId}/${familyId}`;
      if (!runs.has(key)) runs.set(key, []);
    }
    const families: SealFamily[] = [];
    for (const [key, paths] of runs) {
      const [tableId, familyId] = key.split('/').map(Number);
      families.push(await this.#familyOf(tableId!, familyId!, paths));
    }
    return families.sort((a, b) => a.tableId - b.tableId || a.familyId - b.familyId);
  }

  async #familyOf(tableId: number, familyId: number, runs: string[]): Promise<SealFamily> {
    const table = this.#server.catalog.byId(tableId);
    const family = table?.families.find(({ id }) => id === familyId);
    if (table === undefined || family === undefined) {
      throw new FileNotFoundException(`table ${tableId} or its family ${familyId} was dropped`, '');
    }
    const { regions } = table;
    const folders: string[] = [];
    for (const region of regions) {
      const { path } = await this.#server.files.place({ table, region, family });
      folders.push(path.slice(0, path.lastIndexOf('/')));
    }
    const startKeys = regions.map(({ startKey }) => startKey);
    return { tableId, familyId, settings: family.settings, runs, startKeys, folders };
  }

  #stagedRecord(file: SealedFile, hasMarkers: boolean): FileRecord {
    const { summary, tableId, familyId, hasLatest } = file;
    return {
      id: this.#server.manifest.takeId('file'),
      tableId,
      regionId: null,
      familyId,
      path: this.#server.layout.relative(summary.path),
      kind: 'staged',
      sizeBytes: summary.sizeBytes,
      cellCount: summary.cellCount,
      firstRow: summary.firstKey && rowOfKey(summary.firstKey),
      lastRow: summary.lastKey && rowOfKey(summary.lastKey),
      minTimestamp: summary.timeRangeMin,
      maxTimestamp: summary.timestampMax,
      minWriteNumber: 0n,
      maxWriteNumber: 0n,
      maxFlushedTso: null,
      dropTso: null,
      stamp: null,
      reference: null,
      level: 0,
      flags: [
        ...(summary.hasTags ? ['tags'] : []),
        ...(hasLatest ? [LATEST_FLAG] : []),
        ...(hasLatest && hasMarkers ? [MARKERS_FLAG] : []),
      ],
      addedTso: 0n,
      removedTso: null,
    };
  }

  async #removeRuns(txn: Txn): Promise<void> {
    if (txn.staged === null || txn.staged.runs.length === 0) return;
    txn.staged.runs = [];
    await removeRuns(this.#server.env.fs, this.#server.layout, txn.facts.id);
  }

  // ---- the decision -------------------------------------------------------------------------------------------------

  /**
   * Commits the ledger's rows and installs the files in the same step. Settles when the decision is
   * on disk. The manifest follows; after a crash in between, `recover` records the files.
   */
  async link(txn: Txn, commit: Omit<TransactionCommit, 'groups'>): Promise<void> {
    await this.#verify(txn);
    const files = txn.staged?.files ?? [];
    await commitTransaction(this.#server, this.#ledger, {
      ...commit,
      groups: [],
      // Its rows are not looked at: markers of the same millisecond would hide its puts.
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
    const { installer, oracle, logger } = this.#server;
    const { id, label } = txn.facts;
    const staged = txn.staged?.files ?? [];
    // A put without timestamp in this millisecond would be hidden by a marker in the files.
    if (staged.some(({ flags }) => flags.includes(MARKERS_FLAG))) {
      oracle.closeMillisecond(Number(tso >> 18n));
    }
    installer
      .installVisible(tables, buildCommitEdits(this.#server, id, staged, tso))
      .catch((error: unknown) => {
        logger.error({ label, error }, 'files of a committed transaction are not named');
      });
  }

  #tablesOf(files: readonly FileRecord[], commit: Pick<TransactionCommit, 'gone'>): TableState[] {
    const ids = [...new Set(files.map(({ tableId }) => tableId))].sort((a, b) => a - b);
    return ids.map((id) => {
      const table = this.#server.catalog.byId(id);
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
    const { env, layout } = this.#server;
    const files = staged.files.map(({ tableId, familyId, path }) => ({
      ...originOf({ tableId, familyId }, txn.origins),
      path: layout.resolve(path),
    }));
    try {
      const { cells, crc } = await env.executor.run(digestJob({ files }));
      if (cells !== txn.cells) txn.corrupt = `its files hold ${cells} cells, not ${txn.cells}`;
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

  /** Removes what a transaction has on the disk that was aborted by the commit `tso`. */
  async discard(txn: Txn, tso: bigint): Promise<void> {
    if (txn.staged === null) return;
    const { runs, files } = txn.staged;
    if (runs.length > 0) {
      await removeRuns(this.#server.env.fs, this.#server.layout, txn.facts.id);
    }
    // A damaged file in the archive would fail the next open and every incremental backup.
    await this.#checkFiles(txn);
    const isArchived = txn.preparedMs !== null && txn.corrupt === null;
    await this.#discardFiles(txn.facts.id, files, isArchived ? tso : null);
    txn.staged = null;
  }

  /** `abortedTso` of one that was PREPARED: backups of moments before still want its files. */
  async #discardFiles(
    id: bigint,
    files: readonly FileRecord[],
    abortedTso: bigint | null,
  ): Promise<void> {
    const { manifest, archive } = this.#server;
    const edits: Edit[] = files.map((file) => remove('file', file.id));
    const kept = abortedTso === null ? [] : archivedStaged(id, files, abortedTso);
    for (const record of archive.copiesOf(kept)) edits.push(put('file', record));
    if (manifest.get('transaction', id) !== undefined) edits.push(remove('transaction', id));
    if (edits.length === 0) return;
    const release = this.#server.files.hold(files.map(({ path }) => path));
    try {
      await manifest.commit(edits);
    } finally {
      await release();
    }
  }

  /** What the ledger says of the staged transactions that the manifest has as prepared. Throws TXN_LEDGER_CORRUPT. */
  async fates(): Promise<ReadonlyMap<bigint, LedgerRecord | null>> {
    const fates = new Map<bigint, LedgerRecord | null>();
    for (const { id } of this.#preparedRecords()) fates.set(id, await this.#ledger.byId(id));
    return fates;
  }

  #preparedRecords(): TransactionRecord[] {
    return [...this.#server.manifest.all('transaction')].filter(
      ({ state }) => state === 'PREPARED',
    );
  }

  /** What a crash left: links to finish, files of what was never prepared, runs. */
  async recover(
    prepared: readonly Txn[],
    fates: ReadonlyMap<bigint, LedgerRecord | null>,
  ): Promise<void> {
    const { manifest, env, layout } = this.#server;
    await removeRuns(env.fs, layout, null);
    const byId = new Map(prepared.map((txn) => [txn.facts.id, txn]));
    for (const record of this.#preparedRecords()) {
      if ((byId.get(record.id)?.staged ?? null) !== null) continue;
      const kept = fates.get(record.id) ?? null;
      if (kept !== null && (await this.#finishIfCommitted(record, kept))) continue;
      const files = record.fileIds.flatMap((id) => manifest.get('file', id) ?? []);
      const wasPrepared = kept !== null && kept.preparedMs !== null;
      // When it was aborted is not known; not after now.
      await this.#discardFiles(record.id, files, wasPrepared ? this.#server.oracle.cursor() : null);
    }
    for (const txn of prepared) await this.takeOver(txn);
  }

  async #finishIfCommitted(record: TransactionRecord, kept: LedgerRecord): Promise<boolean> {
    if (kept.state !== 'COMMITTED' || kept.tso === null) return false;
    const files = record.fileIds.flatMap((id) => this.#server.manifest.get('file', id) ?? []);
    await this.#finishLink(record, files, BigInt(kept.tso));
    return true;
  }

  /** Of a damaged ledger: gives the regions what is known to be committed. Answers the labels of which nothing is known. */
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

  /** The files of a prepared one, as the manifest names them. */
  async takeOver(txn: Txn): Promise<void> {
    const { manifest } = this.#server;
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
    const { env, layout } = this.#server;
    for (const { path, sizeBytes } of txn.staged?.files ?? []) {
      const stat = await env.fs.stat(layout.resolve(path));
      if (stat?.sizeBytes === sizeBytes) continue;
      txn.corrupt =
        stat === null
          ? `its file ${path} is missing`
          : `its file ${path} has ${stat.sizeBytes} bytes, not ${sizeBytes}`;
    }
  }

  /** The decision is in the log, the files' records are not in the manifest. */
  async #finishLink(
    record: TransactionRecord,
    files: readonly FileRecord[],
    tso: bigint,
  ): Promise<void> {
    const { catalog, installer } = this.#server;
    await installer.install({
      tables: [...new Set(files.flatMap(({ tableId }) => catalog.byId(tableId) ?? []))],
      changes: 'table',
      plan: () => ({ edits: buildCommitEdits(this.#server, record.id, files, tso) }),
    });
  }

  /** Forgets which files committed transactions were made of, once one of these is gone: the feed shows a gap then. */
  async sweep(): Promise<void> {
    const { manifest } = this.#server;
    const done = [...manifest.all('transaction')].filter(({ state }) => state === 'COMMITTED');
    if (done.length === 0) return;
    const named = new Set<string>();
    for (const { path } of manifest.all('file')) named.add(path);
    const gone = done.filter((record) => pathsOfRecord(record).some((path) => !named.has(path)));
    if (gone.length > 0) await manifest.commit(gone.map(({ id }) => remove('transaction', id)));
  }

  async close(): Promise<void> {
    const { env, layout } = this.#server;
    if (this.#runs > 0) await removeRuns(env.fs, layout, null);
  }
}

/** Told to the decider, which has the error for callers. */
export class CorruptData extends Error {
  constructor(txn: Txn) {
    super(txn.corrupt ?? 'its cells are damaged');
  }
}
