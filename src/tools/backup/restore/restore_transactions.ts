/**
 * Restores two-phase transactions as of the requested TSO. A PREPARED transaction comes back
 * PREPARED, with its id and label, if all tables that it writes are restored. A new store also gets
 * the decided transactions, their labels and the producers' epochs; an existing store keeps its
 * own.
 */
import { takeTableIds } from '../../../core/engine/index.ts';
import type { BackupHost, TableIds } from '../../../core/engine/index.ts';
import { put } from '../../../storage/manifest/index.ts';
import type { Edit, FileRecord, TransactionRecord } from '../../../storage/manifest/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import {
  blockOf,
  decodeGroups,
  digestOf,
  originOf,
  pieceName,
  placeOf,
  recordOf,
} from '../../../core/two_phase/index.ts';
import type {
  AdoptedTransaction,
  FamilyOrigin,
  LedgerPut,
  LedgerRecord,
  TransactionManager,
} from '../../../core/two_phase/index.ts';
import { mapKeyOf, u64 } from '../../../base/cell/index.ts';
import type { CatalogTable, PreparedName } from '../chain/format.ts';
import { TableBuilder } from './built_table.ts';
import type { BuiltTable } from './built_table.ts';
import { BackupException } from '../../common/errors.ts';
import { type LedgerRow, ledgerRows } from './ledger_rows.ts';
import { placeTables, raiseOracle } from './place_tables.ts';
import type { PlaceOptions } from './place_tables.ts';
import type { Work } from '../../common/index.ts';
import type { StagedSource } from '../chain/staged.ts';

/** The restored table and family that a family id in the WAL and the files maps to. */
export interface FamilyTarget {
  readonly table: BuiltTable;
  readonly family: string;
}

export type FamilyIds = Pick<FileRecord, 'tableId' | 'familyId'>;

export const familyKey = ({ tableId, familyId }: FamilyIds): string => `${tableId}/${familyId}`;

interface RestoredTransactionsDependencies {
  readonly engine: BackupHost;
  readonly work: Work;
  readonly manager: TransactionManager;
  readonly tso: bigint;
  readonly ledger: CatalogTable;
  /** The backups are of all tables, so missing staged files are an error. */
  readonly isOfAll: boolean;
  /** The store was created for this restore. */
  readonly isNew: boolean;
  readonly gatherBytes: number | undefined;
  readonly familyOf: (place: FamilyIds) => FamilyTarget | undefined;
  /** Copies a file to `path`, which is relative to the data folder. */
  readonly copy: (source: StagedSource, path: string) => Promise<void>;
}

/** A prepared transaction that comes back. */
interface Coming {
  readonly record: LedgerRecord;
  readonly row: Uint8Array;
  /** Its families, by their ids in the backups and by the original ids that its cells use. */
  readonly families: readonly FamilyOrigin[];
  readonly staged: readonly StagedSource[];
}

type TakenIds = ReadonlyMap<BuiltTable, TableIds>;

const SHOWN = 10;

export class RestoredTransactions {
  readonly #deps: RestoredTransactionsDependencies;
  readonly #builder: TableBuilder;
  /** Collects the status table's cells up to the restored TSO. */
  readonly table: BuiltTable;
  readonly #staged = new Map<bigint, StagedSource[]>();
  #coming: Coming[] = [];
  /** The ids of all transactions that were PREPARED at the restored TSO. */
  readonly #prepared = new Set<bigint>();

  constructor(deps: RestoredTransactionsDependencies) {
    this.#deps = deps;
    const { engine, work, ledger, gatherBytes } = deps;
    this.#builder = new TableBuilder(engine, work, gatherBytes);
    const { schema } = ledger.record.schemas[0]!;
    const startKeys = ledger.regions.map(({ startKey }) => startKey);
    this.table = this.#builder.table(schema, startKeys, true);
  }

  /** The families of the ledger, by `<table id>/<family id>`. */
  *families(): Generator<[string, FamilyTarget]> {
    const { id, schemas } = this.#deps.ledger.record;
    for (const [family, familyId] of Object.entries(schemas[0]!.familyIds)) {
      yield [`${id}/${familyId}`, { table: this.table, family }];
    }
  }

  /** Notes the staged files of a part, which replace those of earlier parts. */
  addStaged(staged: ReadonlyMap<bigint, StagedSource[]>): void {
    for (const [txnId, sources] of staged) this.#staged.set(txnId, sources);
  }

  relieve(): Promise<void> {
    return this.#builder.relieve();
  }

  /** The number of transactions that come back PREPARED. */
  get comingCount(): number {
    return this.#coming.length;
  }

  /** Throws BackupException if this store knows the label or id of one of these transactions. */
  async checkKnown(prepared: readonly PreparedName[]): Promise<void> {
    this.#refuse(await this.#findKnown(prepared.map((one) => ({ ...one, id: `${one.txnId}` }))));
  }

  async #findKnown(names: Parameters<TransactionManager['known']>[0]): Promise<string[]> {
    const known = this.#deps.isNew ? [] : await this.#deps.manager.known(names);
    return known.map(({ label }) => `${label}: this store knows its label or id`);
  }

  /** Decides which transactions come back. Throws BackupException naming those that cannot. */
  async plan(): Promise<void> {
    await this.#builder.spill();
    const problems: string[] = [];
    for await (const { row, columns } of ledgerRows(this.table, 'p')) {
      const record = recordOf(columns.get('h') ?? null);
      if (record === null) continue;
      this.#prepared.add(BigInt(record.id));
      const found = this.#look(record, { row, columns });
      if (typeof found === 'string') problems.push(`${record.label}: ${found}`);
      else if (found !== null) this.#coming.push(found);
    }
    problems.push(...(await this.#findKnown(this.#coming.map(({ record }) => record))));
    this.#refuse(problems);
  }

  #refuse(problems: readonly string[]): void {
    if (problems.length === 0) return;
    const shown = problems.slice(0, SHOWN).join('; ') + (problems.length > SHOWN ? '; …' : '');
    throw new BackupException(
      `${problems.length} prepared transaction(s) cannot come back: ${shown}. Restore all tables that they write into a new folder, or leave transactions out`,
    );
  }

  /**
   * Returns the transaction's plan, why it cannot come back, or null if it writes no restored
   * table.
   */
  #look(record: LedgerRecord, { row, columns }: LedgerRow): Coming | string | null {
    let staged: readonly StagedSource[] = [];
    let cells: readonly FamilyIds[];
    if (record.isStaged) {
      staged = this.#staged.get(BigInt(record.id)) ?? [];
      if (staged.length === 0) {
        return this.#deps.isOfAll ? 'the backups do not have its staged files' : null;
      }
      cells = staged.map(({ record: file }) => originOf(file, record.origins));
    } else {
      const block = blockIn(columns, record);
      if (block === null || digestOf(block) !== record.digest) {
        return `its cells do not have their digest ${record.digest}`;
      }
      cells = decodeGroups(block, record.label);
    }
    const distinct = new Map(cells.map((one) => [familyKey(one), one]));
    const families = [...distinct.values()].map((from) => ({
      fromTable: from.tableId,
      fromFamily: from.familyId,
      ...placeOf(from, record.origins),
    }));
    const here = families.filter((family) => this.#deps.familyOf(family) !== undefined);
    if (here.length === 0) return null;
    if (here.length < families.length) return 'it writes tables that are not restored, too';
    return { record, row, families, staged };
  }

  /**
   * Places the tables of `builder` and the transactions, all or nothing. Returns the commit's TSO.
   */
  async place(builder: TableBuilder, options: PlaceOptions): Promise<bigint> {
    const { manager, isNew, engine } = this.#deps;
    if (this.#coming.length === 0 && !isNew) return placeTables(builder, options);
    const ids = new Map(
      builder.tables.map((table) => [table, takeTableIds(engine.manifest, table.schema)]),
    );
    // Any commit makes the taken ids durable. The status table will name them before the tables
    // exist, so they must never be given out again.
    await engine.manifest.saveSetting('restore', null);
    await this.#raiseOracle();
    for (const { record } of this.#coming) await options.namespaces.ensure(record.namespace);
    const further: Edit[] = [...(options.further ?? [])];
    for (const one of this.#coming) further.push(...(await this.#placeStaged(one, ids)));
    let placedTso = 0n;
    await manager.adopt({
      names: this.#coming.map(({ record }) => record),
      transactions: this.#adopted(ids),
      rows: this.#rows(),
      place: async () => {
        placedTso = await placeTables(builder, { ...options, ids, further });
      },
    });
    return placedTso;
  }

  /** Removes the temporary files of the gathered status table. */
  discard(): Promise<void> {
    return this.#builder.discard();
  }

  /** Raises the oracle above all restored ids and commit TSOs, so that none is given out again. */
  async #raiseOracle(): Promise<void> {
    let newest = 0n;
    for (const { record } of this.#coming) {
      if (BigInt(record.id) > newest) newest = BigInt(record.id);
    }
    if (this.#deps.isNew) {
      for await (const { row, columns } of ledgerRows(this.table, 'r')) {
        if (row[0] === ID_ROW && row.length === 9 && u64(row, 1) > newest) newest = u64(row, 1);
        const tso = columns.get('t');
        if (tso !== undefined && u64(tso, 0) > newest) newest = u64(tso, 0);
      }
    }
    raiseOracle(this.#deps.engine, newest, 'the newest transaction began');
  }

  /** Copies a transaction's staged files. Returns the manifest edits that record them. */
  async #placeStaged({ record, staged }: Coming, ids: TakenIds): Promise<Edit[]> {
    if (staged.length === 0) return [];
    const { engine, familyOf, copy } = this.#deps;
    const files: FileRecord[] = [];
    for (const source of staged) {
      const { table, family } = familyOf(source.record)!;
      const path = await table.newPath(0, family, '.staged');
      await copy(source, path);
      const { tableId, familyIds } = ids.get(table)!;
      const id = engine.manifest.takeId('file');
      files.push({ ...source.record, id, tableId, familyId: familyIds[family]!, path });
    }
    return [...files.map((file) => put('file', file)), put('transaction', ofFiles(record, files))];
  }

  async *#adopted(ids: TakenIds): AsyncGenerator<AdoptedTransaction> {
    const byRow = new Map(this.#coming.map((one) => [mapKeyOf(one.row), one]));
    if (byRow.size === 0) return;
    for await (const { row, columns } of ledgerRows(this.table, 'p')) {
      const one = byRow.get(mapKeyOf(row));
      if (one === undefined) continue;
      const block = one.record.isStaged ? null : blockIn(columns, one.record);
      yield { record: this.#placed(one, ids), block };
    }
  }

  /**
   * Returns the record with this store's ids. Its deadline moves by the time since the restored
   * TSO.
   */
  #placed({ record, families }: Coming, ids: TakenIds): LedgerRecord {
    const { engine, tso, familyOf } = this.#deps;
    const pastMs = Math.max(0, engine.oracle.nowMs() - physicalMsOf(tso));
    const origins = families.map((one) => {
      const { table, family } = familyOf(one)!;
      const { tableId, familyIds } = ids.get(table)!;
      return { ...one, tableId, familyId: familyIds[family]! };
    });
    const expiresMs = record.expiresMs === null ? null : record.expiresMs + pastMs;
    return { ...record, expiresMs, origins };
  }

  /** Yields the status table's rows for a new store, except those of prepared transactions. */
  async *#rows(): AsyncGenerator<LedgerPut> {
    if (!this.#deps.isNew) return;
    for await (const { row, columns } of ledgerRows(this.table, 'r')) {
      const id = row[0] === ID_ROW && row.length === 9 ? row.subarray(1) : columns.get('i');
      if (id?.length === 8 && this.#prepared.has(u64(id, 0))) continue;
      const named = [...columns].map(([name, value]) => [`r:${name}`, value] as const);
      yield { row, columns: Object.fromEntries(named) };
    }
  }
}

/** First byte of the row of an id (core/two_phase/ledger.ts). */
const ID_ROW = 0x69;

const blockIn = (columns: LedgerRow['columns'], record: LedgerRecord): Uint8Array | null =>
  blockOf((n) => columns.get(mapKeyOf(pieceName(n))) ?? null, record);

function ofFiles(record: LedgerRecord, files: readonly FileRecord[]): TransactionRecord {
  return {
    id: BigInt(record.id),
    namespace: record.namespace,
    label: record.label,
    state: 'PREPARED',
    reason: null,
    tso: null,
    digest: record.digest,
    createdMs: record.createdMs,
    deadlineMs: null,
    fileIds: files.map(({ id }) => id),
    detail: Buffer.from(files.map(({ path }) => path).join('\n'), 'utf8'),
  };
}
