/** Writes the cells of a WAL replay (wal_replay.ts) into tables, or into HFiles for a bulk load. */
import { forEachCell } from '../../../base/cell/index.ts';
import { HFileWriter, hbaseFileOptions } from '../../../storage/hfile/index.ts';
import type { TableRecord } from '../../../storage/manifest/index.ts';
import {
  DoNotRetryIOException,
  NoSuchColumnFamilyException,
  TableNotEnabledException,
  familySettings,
  tableSettings,
} from '../../../base/model/index.ts';
import type { Connection } from '../../../base/model/index.ts';
import { Memstore } from '../../../storage/region/index.ts';
import { CellWriter } from './cell_writer.ts';
import { syncFolders } from '../../common/checked_file.ts';
import { exchangeName } from '../../../storage/manifest/index.ts';
import { tableDir } from '../formats/export_manifest.ts';
import type { Work } from '../../common/index.ts';
import { firstOfKeys } from '../../common/cell_files.ts';

const BATCH_CELLS = 2000;
const HFILE_GATHER_BYTES: number = 32 * 1024 * 1024;

/** Where the cells of one table of the log go. */
export interface Route {
  /** The name of the table that takes them. */
  readonly table: string;
  readonly record: TableRecord;
  /** The names of its present families by their ids; null for the entries of an index. */
  readonly families: ReadonlyMap<number, string | null>;
}

export interface Target {
  /** Takes a cell. They come in the order of their commits. */
  add(route: Route, family: string, cell: Uint8Array): void;
  /** Throws if the table would refuse cells of these families. Called before the first cell. */
  check?(table: string, families: ReadonlySet<string>): Promise<void>;
  /** Called between batches of the log, and at its end. */
  write(isLast: boolean): Promise<void>;
}

export class TableTarget implements Target {
  readonly #store: Connection;
  /** By table. */
  readonly #pending = new Map<string, Uint8Array[]>();

  constructor(store: Connection) {
    this.#store = store;
  }

  add({ table }: Route, _: string, cell: Uint8Array): void {
    this.#pending.getOrInsert(table, []).push(cell);
  }

  async check(table: string, families: ReadonlySet<string>): Promise<void> {
    const found = await this.#store.admin.describeTable(table);
    const refusal = (why: string): string =>
      `cannot replay into table ${table}: ${why}, or leave the table out with --tables`;
    if (!found.enabled) throw new TableNotEnabledException(refusal('it is disabled. Enable it'));
    if (tableSettings(found).readOnly) {
      throw new DoNotRetryIOException(refusal('it is read only. Make it writable'));
    }
    for (const family of families) {
      if (found.families.some(({ name }) => name === family)) continue;
      throw new NoSuchColumnFamilyException(refusal(`it has no family ${family}. Add it`));
    }
  }

  async write(): Promise<void> {
    for (const [table, cells] of this.#pending) {
      const writer = new CellWriter(this.#store.table(table));
      for (let at = 0; at < cells.length; at += BATCH_CELLS) {
        await writer.write(cells.slice(at, at + BATCH_CELLS));
      }
    }
    this.#pending.clear();
  }
}

interface GatheredFamily {
  readonly table: string;
  readonly family: string;
  readonly memstore: Memstore;
}

export class HFileTarget implements Target {
  readonly #work: Work;
  readonly #out: string;
  readonly #routes: readonly Route[];
  /** By `<table>/<family>`. */
  readonly #gathered = new Map<string, GatheredFamily>();
  /** Later cells of equal keys are newer: they get greater write numbers, which the files do not keep. */
  #order = 0;

  constructor(work: Work, out: string, routes: readonly Route[]) {
    this.#work = work;
    this.#out = out;
    this.#routes = routes;
  }

  add({ table }: Route, family: string, cell: Uint8Array): void {
    const key = `${table}/${family}`;
    const create = () => ({ table, family, memstore: new Memstore() });
    const { memstore } = this.#gathered.getOrInsertComputed(key, create);
    memstore.insert(cell, 0, cell.length, 0, ++this.#order);
  }

  async write(isLast: boolean): Promise<void> {
    const all = [...this.#gathered.values()];
    const bytes = all.reduce((sum, { memstore }) => sum + memstore.heapBytes, 0);
    if (!isLast && bytes <= HFILE_GATHER_BYTES) return;
    for (const family of all) await this.#writeFile(family);
    this.#gathered.clear();
  }

  async #writeFile({ table, family, memstore }: GatheredFamily): Promise<void> {
    const { env } = this.#work;
    const tables = [...new Set(this.#routes.map((route) => route.table))];
    const families = this.#routes
      .filter((route) => route.table === table)
      .flatMap(({ record }) => record.schemas.at(-1)!.schema.families);
    const names = [...new Set(families.map(({ name }) => name))];
    const folder = `${this.#out}/${tableDir(table, tables)}/${exchangeName(family, names)}`;
    await env.fs.ensureFolder(this.#out, this.#work.access);
    await env.fs.ensureFolder(folder);
    const file = Buffer.from(env.random.bytes(16)).toString('hex');
    const writer = await HFileWriter.create(env.fs, `${folder}/${file}`, {
      createdMs: env.clock.nowMs(),
      ...hbaseFileOptions(familySettings(families.findLast(({ name }) => name === family)!)),
      hasTags: true,
      hasWriteNumbers: false,
      isMajorCompaction: true,
    });
    const isFirst = firstOfKeys();
    await forEachCell(memstore.cursor(), (cell) =>
      isFirst(cell) && writer.append(cell) ? writer.drain() : null,
    );
    await writer.finish();
    await syncFolders(env, [folder], this.#out);
    this.#work.check();
  }
}
