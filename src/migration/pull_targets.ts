/** The local tables that one run of a pull creates or empties, and the way back to what it found. */
import type { EmbeddedConnection } from '../engine/index.ts';
import { parseTableName } from '../model/index.ts';
import type { TableDescription } from '../model/index.ts';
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
}

export class PullTargets {
  readonly #store: EmbeddedConnection;
  readonly #changes = new Map<string, Change>();
  readonly #namespaces: string[] = [];

  constructor(store: EmbeddedConnection) {
    this.#store = store;
  }

  /** Leaves an empty local table for the cluster's one. The caller has checked that it may. */
  async prepare(source: TableDescription): Promise<void> {
    const store = this.#store;
    const { name } = source;
    const change = this.#changes.get(name) ?? (await this.#record(name));
    try {
      await prepareEmpty(store, localSchemaOf(source), source.splits);
    } finally {
      change.id = store.server.catalog.find(name)?.id;
    }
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
    const { admin, server } = this.#store;
    const attempt = (fields: object, step: Promise<void>): Promise<void> =>
      step.catch((err: unknown) => {
        server.logger.error({ ...fields, err }, 'failed to undo a pull');
      });
    for (const [table, change] of this.#changes) {
      await attempt({ table, snapshot: change.snapshot }, this.#undo(table, change));
    }
    for (const namespace of this.#namespaces) {
      await attempt({ namespace }, admin.dropNamespace(namespace));
    }
  }

  async #undo(name: string, change: Change): Promise<void> {
    const { server } = this.#store;
    if (server.catalog.find(name)?.id !== change.id) return;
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
