/** Creates or empties the local tables of a pull, and can undo that if the pull fails. */
import { crc32c, equalBytes, joinHalves } from '../../base/cell/index.ts';
import { parseTableName } from '../../base/model/index.ts';
import type { Cell, ScanOptions, TableDescription } from '../../base/model/index.ts';
import { among, cellsIn, readAsOf } from './compare.ts';
import { EVERY_VERSION } from './copy.ts';
import { MigrationException } from './errors.ts';
import type { LocalStore } from './local_store.ts';
import { rememberPosition, removePositions } from './pull_position.ts';
import { endangeredBy, removeCells, snapshotBeforeReplacing } from './removal.ts';
import { localSchemaOf, prepareEmpty } from './schemas.ts';

interface Change {
  /** Null if there was no table. */
  readonly found: (TableDescription & { readonly id: number }) | null;
  /** Null if the table held no cells. */
  snapshot: string | null;
  /** A table that an earlier pull left incomplete must still be listed as such after an undo. */
  readonly restorePosition: () => Promise<void>;
  /** The table that the run has left under the name. Any other is not the run's to undo. */
  id: number | undefined;
  /** The checksum of the cells that the run has written; null unless it has emptied the table. */
  written: number | null;
}

export class PullTargets {
  /** The snapshots in which the run has kept what local writers wrote meanwhile. */
  readonly localWrites: string[] = [];
  /** By table: a TSO whose state the last of those snapshots has. */
  readonly #keptTsos = new Map<string, bigint>();
  readonly #store: LocalStore;
  readonly #changes = new Map<string, Change>();
  readonly #namespaces: string[] = [];

  constructor(store: LocalStore) {
    this.#store = store;
  }

  /**
   * Leaves an empty local table for the cluster's one. The caller has checked that it may. Throws
   * MigrationException if others have written to the table since this run last emptied it.
   */
  async prepare(source: TableDescription): Promise<void> {
    const store = this.#store;
    const { name } = source;
    const change = this.#changes.get(name) ?? (await this.#record(name));
    const isFirst = change.written === null;
    const isOwn = isFirst ? () => false : await this.#proveOwn(name, change);
    if (!isFirst && !isOwn()) {
      throw new MigrationException(
        `cannot pull table ${name}: its copy must begin again, and the local table has changed during the pull. Stop the local writers, and pull it again`,
      );
    }
    const truncate = (): Promise<void> =>
      removeCells(store, name, {
        isOwn,
        onSnapshot: (kept) => (isFirst ? (change.snapshot = kept) : this.localWrites.push(kept)),
        remove: () => store.admin.truncateTable(name),
      });
    try {
      await prepareEmpty(store, localSchemaOf(source), source.splits, truncate);
      change.written = 0;
    } finally {
      change.id = store.engine.catalog.find(name)?.id;
    }
  }

  /** Notes cells that the run has written, to tell them from those of local writers. */
  noteWritten(name: string, cells: readonly Cell[]): void {
    const change = this.#changes.get(name);
    if (change?.written != null) change.written = cells.reduce(addToChecksum, change.written);
  }

  /** Takes a snapshot if `incoming`, in row order, may replace a local cell that none has yet. */
  async keepEndangered(name: string, incoming: readonly Cell[]): Promise<void> {
    const store = this.#store;
    const table = store.table(name);
    let endangered: ReturnType<typeof endangeredBy> | undefined;
    for await (const result of table.scan(scanAround(incoming))) {
      const cells = (endangered ??= endangeredBy(incoming))(result.cells);
      if (cells.length === 0) continue;
      const keptTso = this.#keptTsos.get(name);
      const kept = keptTso === undefined ? [] : await readAsOf(table, [result.row], keptTso);
      if (cells.every(among(cellsIn(kept)))) continue;
      this.#keptTsos.set(name, await store.tso());
      this.localWrites.push(await snapshotBeforeReplacing(store, name));
      return;
    }
  }

  /**
   * Reads the table, and returns a function that says whether it still has only the cells that the
   * run wrote. It errs towards false: for a disabled table, and if a flush has dropped versions.
   */
  async #proveOwn(name: string, { written }: Change): Promise<() => boolean> {
    const { catalog } = this.#store.engine;
    if (!catalog.get(name).enabled) return () => false;
    const lastWrite = (): bigint =>
      catalog
        .get(name)
        .regions.map(({ newestHigh, newestLow }) => joinHalves(newestHigh, newestLow))
        .reduce((a, b) => (a > b ? a : b));
    const before = lastWrite();
    // A write that is applied and not yet visible would escape both the scan and `lastWrite`.
    await this.#store.engine.sync();
    let found = 0;
    for await (const { cells } of this.#store.table(name).scan({ ...EVERY_VERSION, raw: true })) {
      found = cells.reduce(addToChecksum, found);
    }
    return () => found === (written ?? 0) && lastWrite() <= before;
  }

  async #record(name: string): Promise<Change> {
    const store = this.#store;
    const { namespace } = parseTableName(name);
    if (!(await store.admin.listNamespaces()).includes(namespace)) this.#namespaces.push(namespace);
    const id = store.engine.catalog.find(name)?.id;
    const found = id === undefined ? null : { ...(await store.admin.describeTable(name)), id };
    const change = {
      found,
      snapshot: null,
      restorePosition: rememberPosition(store.engine, name),
      id,
      written: null,
    };
    this.#changes.set(name, change);
    return change;
  }

  /** Returns the snapshot of the table as the run found it; null if it needed none. */
  snapshotOf(table: string): string | null {
    return this.#changes.get(table)?.snapshot ?? null;
  }

  /** Puts back what the run found. Logs a failure, because the caller has an error to report. */
  async undo(): Promise<void> {
    const { admin, engine } = this.#store;
    const attempt = (fields: object, step: Promise<void>): Promise<void> =>
      step.catch((err: unknown) => {
        engine.logger.error({ ...fields, err }, 'failed to undo a pull');
      });
    for (const [table, change] of this.#changes) {
      await attempt({ table, snapshot: change.snapshot }, this.#undo(table, change));
    }
    for (const namespace of this.#namespaces) {
      await attempt({ namespace }, admin.dropNamespace(namespace));
    }
  }

  async #undo(name: string, change: Change): Promise<void> {
    const { engine, admin } = this.#store;
    const { id, found, snapshot, written } = change;
    if (id === undefined || engine.catalog.find(name)?.id !== id) return;
    // Otherwise the run failed before it had changed the table.
    if (id !== found?.id || written !== null) {
      await removeCells(this.#store, name, {
        isOwn: await this.#proveOwn(name, change),
        onSnapshot: (kept) => this.localWrites.push(kept),
        remove: async () => {
          await removePositions(engine, [name]);
          await this.#restoreTable(name, change);
        },
      });
      await change.restorePosition();
    }
    if (snapshot !== null) await admin.deleteSnapshot(snapshot);
  }

  /** Puts what the run found in place of the disabled table. */
  async #restoreTable(name: string, { found, snapshot }: Change): Promise<void> {
    const { admin, service } = this.#store;
    if (found === null) return admin.dropTable(name);
    if (snapshot === null) {
      const { attributes, configuration, families } = found;
      await admin.truncateTable(name);
      return service.schema.redescribe(name, () => ({ name, attributes, configuration, families }));
    }
    await admin.restoreSnapshot(snapshot);
    if (found.enabled) await admin.enableTable(name);
  }
}

/** Returns a scan of the rows that a batch spans. A local table mostly has none of them yet. */
function scanAround(cells: readonly Cell[]): ScanOptions {
  const [first, last] = [cells[0]!, cells.at(-1)!];
  const rows = { ...EVERY_VERSION, start: first.row, stop: last.row, stopInclusive: true };
  const isInFamily = equalBytes(first.row, last.row) && first.family === last.family;
  if (!isInFamily || first.qualifier.length === 0) return rows;
  // A wide row takes many batches, each of which would otherwise read all of it again.
  const filter = {
    type: 'ColumnRangeFilter',
    min: first.qualifier,
    minInclusive: true,
    max: last.qualifier,
    maxInclusive: true,
  } as const;
  return { ...rows, families: [first.family], filter };
}

/** The sum does not depend on the order of the cells. */
function addToChecksum(sum: number, { row, qualifier, ts, value }: Cell): number {
  let crc = Number(BigInt.asUintN(32, ts));
  for (const bytes of [row, qualifier, value]) crc = crc32c(bytes, 0, bytes.length, crc);
  return (sum + crc) >>> 0;
}
