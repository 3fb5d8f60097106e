/** The local tables that one run of a pull creates or empties, and the way back to what it found. */
import { crc32c } from '../cell/index.ts';
import { parseTableName } from '../model/index.ts';
import type { Cell, TableDescription } from '../model/index.ts';
import { EVERY_VERSION } from './copy.ts';
import { MigrationException } from './errors.ts';
import type { LocalStore } from './local_store.ts';
import { rememberPosition, removePositions } from './pull_position.ts';
import { dropIfPresent, isOccupied, localSchemaOf, prepareEmpty } from './schemas.ts';
import { snapshotBeforeEmptying } from './schemas.ts';

interface Change {
  /** Null if there was no table. */
  readonly found: (TableDescription & { readonly id: number }) | null;
  /** Null if the table held no cells. */
  readonly snapshot: string | null;
  /** A table that an earlier pull left incomplete must still be listed as such after an undo. */
  readonly restorePosition: () => Promise<void>;
  /** The table that the run has left under the name. Any other is not the run's to undo. */
  id: number | undefined;
  /** The checksum of the cells that the run has written; null unless it has emptied the table. */
  written: number | null;
}

export class PullTargets {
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
    if (await this.#hasLocalWrites(name, change)) {
      throw new MigrationException(
        `cannot pull table ${name}: its copy must begin again, and the local table has changed during the pull. Stop the local writers, and pull it again`,
      );
    }
    change.written = null;
    try {
      await prepareEmpty(store, localSchemaOf(source), source.splits);
      change.written = 0;
    } finally {
      change.id = store.server.catalog.find(name)?.id;
    }
  }

  /** Notes cells that the run has written, to tell them from those of local writers. */
  noteWritten(name: string, cells: readonly Cell[]): void {
    const change = this.#changes.get(name);
    if (change?.written != null) change.written = cells.reduce(addToChecksum, change.written);
  }

  /** Errs towards true: for a disabled table, and if a flush has dropped surplus versions. */
  async #hasLocalWrites(name: string, { written }: Change): Promise<boolean> {
    if (written === null) return false;
    if (!(await this.#store.admin.isEnabled(name))) return true;
    let found = 0;
    for await (const { cells } of this.#store.table(name).scan({ ...EVERY_VERSION, raw: true })) {
      found = cells.reduce(addToChecksum, found);
    }
    return found !== written;
  }

  async #record(name: string): Promise<Change> {
    const store = this.#store;
    const { namespace } = parseTableName(name);
    if (!(await store.admin.listNamespaces()).includes(namespace)) this.#namespaces.push(namespace);
    const id = store.server.catalog.find(name)?.id;
    const found = id === undefined ? null : { ...(await store.admin.describeTable(name)), id };
    const isUsed = await isOccupied(store, name);
    const change = {
      found,
      snapshot: isUsed ? await snapshotBeforeEmptying(store, name) : null,
      restorePosition: rememberPosition(store.server, name),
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

  /**
   * Puts back what the run found, and returns the snapshots in which it has kept local writes. Logs
   * a failure, because the caller has an error to report.
   */
  async undo(): Promise<string[]> {
    const { admin, server } = this.#store;
    const kept: string[] = [];
    const attempt = (fields: object, step: Promise<void>): Promise<void> =>
      step.catch((err: unknown) => {
        server.logger.error({ ...fields, err }, 'failed to undo a pull');
      });
    for (const [table, change] of this.#changes) {
      await attempt({ table, snapshot: change.snapshot }, this.#undo(table, change, kept));
    }
    for (const namespace of this.#namespaces) {
      await attempt({ namespace }, admin.dropNamespace(namespace));
    }
    return kept;
  }

  async #undo(name: string, change: Change, kept: string[]): Promise<void> {
    const { server } = this.#store;
    if (server.catalog.find(name)?.id !== change.id) return;
    if (await this.#hasLocalWrites(name, change)) {
      kept.push(await snapshotBeforeEmptying(this.#store, name));
    }
    await removePositions(server, [name]);
    await this.#restoreTable(name, change);
    await change.restorePosition();
  }

  async #restoreTable(name: string, { found, snapshot, id }: Change): Promise<void> {
    const { admin, service } = this.#store;
    if (found === null) return dropIfPresent(this.#store, name);
    if (snapshot === null) {
      const { attributes, configuration, families } = found;
      await admin.truncateTable(name);
      return service.schema.redescribe(name, () => ({ name, attributes, configuration, families }));
    }
    // With the same id, the truncation itself was refused.
    if (id !== found.id) {
      await admin.disableTable(name);
      await admin.restoreSnapshot(snapshot);
      if (found.enabled) await admin.enableTable(name);
    }
    await admin.deleteSnapshot(snapshot);
  }
}

/** The sum does not depend on the order of the cells. */
function addToChecksum(sum: number, { row, qualifier, ts, value }: Cell): number {
  let crc = Number(BigInt.asUintN(32, ts));
  for (const bytes of [row, qualifier, value]) crc = crc32c(bytes, 0, bytes.length, crc);
  return (sum + crc) >>> 0;
}
