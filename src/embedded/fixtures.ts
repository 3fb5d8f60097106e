/**
 * Resets a store between tests, to an empty state or to a named fixture. A fixture is a snapshot of
 * all tables, so saving and restoring it copies nothing and takes milliseconds.
 */
import { isDeepStrictEqual } from 'node:util';
import { Mutex } from '../io/index.ts';
import { IllegalArgumentException } from '../base/model/index.ts';
import type { Connection } from '../base/model/index.ts';
import { StoreConnection } from './open.ts';

const RESERVED: ReadonlySet<string> = new Set(['default', 'hbase']);

/** A store's last TSO, and the distance by which a test has advanced its clock. */
export interface StoreTime {
  readonly aheadMs: number;
  readonly tso: bigint;
}

/** The clock of a store whose time tests may move. */
export interface FixtureClock {
  now(): StoreTime;
  /**
   * Restores the clock's offset. This may replace the store, keeping only namespaces and snapshots.
   */
  returnTo(time: StoreTime): Promise<void>;
}

/** The copies of snapshots that a server keeps for HBase's tools. */
interface SnapshotFiles {
  withdrawSnapshot(name: string): Promise<void>;
}

const REAL_TIME: StoreTime = { aheadMs: 0, tso: 0n };

interface Fixture {
  readonly time: StoreTime;
  /** Null when there was no table. */
  readonly snapshot: string | null;
  readonly tables: readonly string[];
  readonly disabled: ReadonlySet<string>;
  /** The attributes of each namespace. */
  readonly namespaces: ReadonlyMap<string, Record<string, string>>;
  /** The snapshots that existed when the fixture was saved. */
  readonly snapshots: readonly string[];
}

/** Runs its operations one at a time. No other caller may create or drop tables meanwhile. */
export class Fixtures {
  readonly #connection: Connection;
  readonly #files: SnapshotFiles | undefined;
  readonly #clock: FixtureClock | undefined;
  readonly #byName = new Map<string, Fixture>();
  readonly #mutex = new Mutex();

  constructor(connection: Connection, files?: SnapshotFiles, clock?: FixtureClock) {
    this.#connection = connection;
    this.#files = files;
    this.#clock = clock;
  }

  /** Saves the store's content under a name, replacing any fixture of that name. */
  keep(name: string): Promise<void> {
    return this.#mutex.run(() => this.#keep(name));
  }

  /**
   * Restores the fixture. Without a name it empties the store, and deletes all fixtures and
   * snapshots. Throws IllegalArgumentException for an unknown or lost fixture.
   */
  reset(name?: string): Promise<void> {
    return this.#mutex.run(() => (name === undefined ? this.#empty() : this.#returnTo(name)));
  }

  async #keep(name: string): Promise<void> {
    const { admin } = this.#connection;
    const snapshotName = snapshotNameOf(name);
    const snapshots = (await admin.listSnapshots()).map((one) => one.name);
    // In a folder, an earlier server may have left a snapshot of this name.
    if (snapshots.includes(snapshotName)) await admin.deleteSnapshot(snapshotName);
    const tables = await admin.listTables();
    const snapshot = tables.length === 0 ? null : snapshotName;
    if (snapshot !== null) await admin.snapshot(snapshot, tables);
    const disabled = new Set<string>();
    for (const table of tables) if (!(await admin.isEnabled(table))) disabled.add(table);
    const namespaces = new Map<string, Record<string, string>>();
    for (const one of await admin.listNamespaces()) {
      namespaces.set(one, await admin.describeNamespace(one));
    }
    const time = this.#clock?.now() ?? REAL_TIME;
    this.#byName.set(name, { time, snapshot, tables, disabled, namespaces, snapshots });
    if (snapshot !== null) this.#mark(snapshot);
  }

  /** Hides a snapshot from HBase's clients, whose tests may delete all that they can list. */
  #mark(snapshot: string): void {
    if (this.#connection instanceof StoreConnection)
      this.#connection.engine.snapshots.ofFixtures.add(snapshot);
  }

  async #returnTo(name: string): Promise<void> {
    const fixture = this.#byName.get(name);
    if (fixture === undefined) {
      throw new IllegalArgumentException(
        `there is no fixture '${name}': name it by keepFixture, 'cellar fixture' or POST /api/admin/fixture; a reset to nothing removes fixtures`,
      );
    }
    // Check before anything is dropped or disabled: the application may have deleted the snapshot.
    const snapshots = await this.#connection.admin.listSnapshots();
    if (fixture.snapshot !== null && !snapshots.some((one) => one.name === fixture.snapshot)) {
      throw new IllegalArgumentException(
        `fixture '${name}' is lost: its snapshot ${fixture.snapshot} was deleted. Nothing was reset`,
      );
    }
    await this.#clock?.returnTo(fixture.time);
    // The clock may have replaced the store.
    for (const one of snapshots) if (one.isFixture) this.#mark(one.name);
    await this.#rollBackUndecided();
    const { admin } = this.#connection;
    const kept = new Set(fixture.tables);
    for (const table of await admin.listTables()) {
      await this.#disable(table);
      if (!kept.has(table)) await admin.dropTable(table);
    }
    const existing = await admin.listNamespaces();
    for (const [namespace, attributes] of fixture.namespaces) {
      if (!existing.includes(namespace)) await admin.createNamespace(namespace, attributes);
      else if (!isDeepStrictEqual(await admin.describeNamespace(namespace), attributes)) {
        await admin.alterNamespace(namespace, attributes);
      }
    }
    if (fixture.snapshot !== null) await admin.restoreSnapshot(fixture.snapshot);
    for (const table of fixture.tables) {
      const isEnabled = await admin.isEnabled(table);
      if (fixture.disabled.has(table)) await this.#disable(table);
      else if (!isEnabled) await admin.enableTable(table);
    }
    const ofFixtures = [...this.#byName.keys()].map(snapshotNameOf);
    await this.#deleteSnapshots(new Set([...fixture.snapshots, ...ofFixtures]));
    await this.#dropNamespaces(new Set(fixture.namespaces.keys()));
  }

  async #empty(): Promise<void> {
    await this.#clock?.returnTo(REAL_TIME);
    await this.#rollBackUndecided();
    const { admin } = this.#connection;
    for (const table of await admin.listTables()) {
      await this.#disable(table);
      await admin.dropTable(table);
    }
    await this.#deleteSnapshots(new Set());
    this.#byName.clear();
    await this.#dropNamespaces(RESERVED);
  }

  /**
   * Rolls back open and prepared transactions, which would block the drop or restore of a table.
   */
  async #rollBackUndecided(): Promise<void> {
    if (!(this.#connection instanceof StoreConnection)) return;
    const { transactions } = this.#connection;
    for (const state of ['OPEN', 'PREPARED'] as const) {
      for (;;) {
        const page = await transactions.list({ state });
        if (page.length === 0) break;
        for (const { namespace, txnId } of page) await transactions.rollback({ namespace, txnId });
      }
    }
  }

  async #deleteSnapshots(kept: ReadonlySet<string>): Promise<void> {
    const { admin } = this.#connection;
    for (const { name } of await admin.listSnapshots()) {
      if (kept.has(name)) continue;
      await admin.deleteSnapshot(name);
      await this.#files?.withdrawSnapshot(name);
    }
  }

  async #disable(table: string): Promise<void> {
    const { admin } = this.#connection;
    if (await admin.isEnabled(table)) await admin.disableTable(table);
  }

  async #dropNamespaces(kept: ReadonlySet<string>): Promise<void> {
    const { admin } = this.#connection;
    for (const name of await admin.listNamespaces()) {
      if (!kept.has(name) && !RESERVED.has(name)) await admin.dropNamespace(name);
    }
  }
}

/**
 * Returns a valid snapshot name, with each other character written as its hex code between dots.
 */
function snapshotNameOf(fixture: string): string {
  return `fixture.${fixture.replace(/[^\w-]/g, (other) => `.${other.charCodeAt(0).toString(16)}.`)}`;
}
