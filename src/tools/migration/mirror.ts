/** Brings the cluster's tables to the state of the local ones at a TSO, and verifies them. */
import { scanBytes } from '../common/index.ts';
import { toStringBinary, mapKeyOf } from '../../base/cell/index.ts';
import { changesOf } from '../../core/feed/index.ts';
import type { CommitChange } from '../../core/feed/index.ts';
import { SnapshotTooOld, familySettings } from '../../base/model/index.ts';
import type { Cell } from '../../base/model/index.ts';
import { ROWS_PER_GET, firstDifference } from './compare.ts';
import { EVERY_VERSION, SAVE_EVERY_MS, copyCells, passesOf } from './copy.ts';
import { MigrationException } from './errors.ts';
import { FeedBatch } from './feed_batch.ts';
import { isSameSchema, planTables, unfinishedTables } from './push_plan.ts';
import type { Step } from './push_plan.ts';
import { markLog, nameOf, savePushState } from './push_state.ts';
import type { PushedTable, SourceTable } from './push_state.ts';
import type { PushRun, PushTargets, SentStates } from './push_targets.ts';
import { familyNames } from './schemas.ts';

/** With more changed rows than this, a table is compared whole again. */
const CHANGED_ROWS_MAX = 100_000;
const TSO_COUNTER_BITS = 18n;

export class Mirror {
  readonly #deps: PushRun;
  readonly #targets: PushTargets;
  /** For each table that was found equal in this run: the rows that have changed since. */
  readonly #changedRows = new Map<string, Set<string>>();
  /** For each table with a gap in its feed: its position before that, until it is equal again. */
  readonly #beforeGap = new Map<string, bigint>();
  /** For each table that is to be emptied: the copy that it has until then. */
  readonly #outdated = new Map<string, SentStates>();
  readonly #holds: { release(): void }[] = [];
  #savedMs = 0;
  /** The TSO of the latest `advance`. */
  tso = 0n;
  readonly counts = { copiedCells: 0, fedCells: 0, gaps: 0 };
  /** The tables that were copied a second time. */
  readonly recopied: Set<string> = new Set();

  constructor(deps: PushRun, targets: PushTargets) {
    this.#deps = deps;
    this.#targets = targets;
  }

  /** The tables that this run works on. */
  get tables(): PushedTable[] {
    return unfinishedTables(this.#deps);
  }

  /** Takes a new TSO and brings every table to it, by a copy or by the feed. */
  async advance(): Promise<void> {
    const { store, state } = this.#deps;
    this.tso = await markLog(store.engine, state);
    await this.#alignTables();
    for (const table of this.tables) await this.#copy(table);
    try {
      await this.#feed();
    } catch (error) {
      if (!(error instanceof SnapshotTooOld)) throw error;
      this.counts.gaps++;
      for (const table of this.tables) if (table.tso < this.tso) await this.#copyAgain(table);
    }
  }

  /**
   * Compares both sides as of `tso`; local writers go on meanwhile. A table that differs is copied
   * again, after a snapshot unless all its cells are the push's. Throws MigrationException if it
   * still differs.
   */
  async verify(): Promise<void> {
    for (const table of this.tables) {
      if ((await this.#compare(table)) === null) continue;
      await this.#copyAgain(table);
      const cell = await this.#compare(table);
      if (cell === null) continue;
      const column = `${cell.family}:${toStringBinary(cell.qualifier)}`;
      throw new MigrationException(
        `table ${nameOf(table)} differs on the cluster after a fresh copy, first at row ${toStringBinary(cell.row)}, column ${column}, timestamp ${cell.ts}: stop whatever else writes to it there, then push again`,
      );
    }
  }

  [Symbol.dispose](): void {
    this.#releaseHistory();
  }

  #releaseHistory(): void {
    for (const hold of this.#holds.splice(0)) hold.release();
  }

  save(): Promise<void> {
    this.#savedMs = this.#deps.work.elapsedMs;
    return savePushState(this.#deps.store.engine, this.#deps.state);
  }

  /** Also confirms that the cluster's tables which are being written are still the push's own. */
  async #saveIfDue(written: readonly PushedTable[]): Promise<void> {
    if (this.#deps.work.elapsedMs - this.#savedMs < SAVE_EVERY_MS) return;
    for (const table of written) await this.#targets.confirm(table);
    await this.save();
  }

  /** Follows the tables that were created, altered, truncated or dropped, which the feed omits. */
  async #alignTables(): Promise<void> {
    const { state } = this.#deps;
    const steps = await planTables(this.#deps, this.#targets, this.tso);
    state.clusterId = this.#targets.clusterId;
    for (const { name, source, pushed } of steps) {
      if (source === undefined) continue;
      const families = [...new Set([...(pushed?.families ?? []), ...familyNames(source.schema)])];
      if (pushed !== undefined) {
        pushed.families = families;
        continue;
      }
      // An entry of this name is that of an earlier table, which was cut over.
      const isFrozen = state.tables.some((table) => nameOf(table) === name && table.isFrozen);
      const added = {
        ...this.#planCopy(source),
        regions: null,
        families,
        isFrozen,
        cutoverTso: null,
      };
      state.tables = [...state.tables.filter((table) => nameOf(table) !== name), added];
    }
    await this.save();
    for (const step of steps) await this.#align(step);
    await this.save();
  }

  async #align({ source, pushed, target, action }: Step): Promise<void> {
    const { state } = this.#deps;
    if (pushed === undefined) return;
    if (source === undefined) {
      if (action === 'drop') await this.#targets.drop(pushed, this.#sentOf(pushed));
      state.tables = state.tables.filter((table) => table !== pushed);
      return;
    }
    if (target.kind === 'own') {
      const isAltered = action === 'continue' && !isSameSchema(pushed.source, source);
      if (isAltered || !target.isMarked) await this.#targets.alter(source.schema);
      pushed.regions = target.regions;
    }
    if (action !== 'continue') this.#restart(pushed, source);
    pushed.source = source;
  }

  #sentOf({ source, tso }: PushedTable): SentStates {
    return { source, tso, beforeGapTso: this.#beforeGap.get(source.schema.name) };
  }

  /** Makes the table's next copy begin from the start, on an emptied table. */
  #restart(table: PushedTable, source: SourceTable): void {
    const name = nameOf(table);
    if (table.isPrepared) {
      this.recopied.add(name);
      this.#outdated.set(name, this.#sentOf(table));
      // The saved position moves on, but the proof still reads the old one.
      this.#holds.push(this.#deps.store.engine.pins.hold(table.tso, 'push'));
    }
    this.#beforeGap.delete(name);
    Object.assign(table, this.#planCopy(source));
  }

  #planCopy(source: SourceTable): Pick<PushedTable, 'source' | 'tso' | 'isPrepared' | 'passes'> {
    this.#changedRows.delete(source.schema.name);
    return { source, tso: this.tso, isPrepared: false, passes: passesOf(source.schema) };
  }

  async #copyAgain(table: PushedTable): Promise<void> {
    this.#restart(table, table.source);
    await this.save();
    await this.#copy(table);
  }

  /** Does what remains of the table's copy. */
  async #copy(table: PushedTable): Promise<void> {
    const { store, cluster, work } = this.#deps;
    const name = nameOf(table);
    if (table.passes.length === 0) return;
    this.#begin(`copying ${name}`, scanBytes(store, [name]));
    if (!table.isPrepared) {
      const { splits } = await store.admin.describeTable(name);
      await this.#targets.prepare(table, splits, this.#outdated.get(name) ?? table);
      this.#outdated.delete(name);
      if (this.#outdated.size === 0) this.#releaseHistory();
      table.isPrepared = true;
      await this.save();
    }
    for (let pass; (pass = table.passes[0]) !== undefined; table.passes.shift()) {
      const { families, raw } = pass;
      const write = async (cells: readonly Cell[]): Promise<void> => {
        await cluster.table(name).writeCells(cells);
        this.counts.copiedCells += cells.length;
        table.passes[0] = { families, raw, start: cells.at(-1)!.row };
        await this.#saveIfDue([table]);
      };
      const scanner = store.table(name).scan({ ...EVERY_VERSION, ...pass, asOf: table.tso });
      await copyCells(scanner, write, work);
    }
    await this.save();
  }

  /** Sends the logged commits up to `tso`. Throws SnapshotTooOld if the log has lost some. */
  async #feed(): Promise<void> {
    const { store, cluster, work } = this.#deps;
    const behind = this.tables.filter(({ tso }) => tso < this.tso);
    if (behind.length === 0) return;
    const routes = new Map(behind.map((table) => [nameOf(table), routeOf(table)]));
    const from = behind.reduce((min, { tso }) => (tso < min ? tso : min), this.tso) + 1n;
    let batch = new FeedBatch();
    let complete = from - 1n;
    // One snapshot serves a whole round: it has all that others wrote before the round began.
    const unkept = new Set(behind);
    const send = async (): Promise<void> => {
      for (const table of unkept) {
        const cells = batch.cellsOf(nameOf(table));
        if (await this.#targets.keepEndangered(this.#sentOf(table), cells)) unkept.delete(table);
      }
      await batch.send(cluster);
      for (const table of behind) if (table.tso < complete) table.tso = complete;
      this.counts.fedCells += batch.cells;
      work.begin(this.#lagText(complete));
      await work.step(batch.bytes);
      await this.#saveIfDue(behind.filter((table) => batch.has(nameOf(table))));
      batch = new FeedBatch();
    };
    this.#begin(this.#lagText(complete), 0);
    const window = { from, to: this.tso + 1n, tables: [...routes.keys()] };
    for await (const change of changesOf(store.engine, window)) {
      if (change.kind === 'gap') {
        // The next comparison reads these tables whole, and so finds those to copy again.
        this.counts.gaps++;
        for (const name of change.tables ?? routes.keys()) {
          this.#changedRows.delete(name);
          const after = routes.get(name)?.after;
          if (after !== undefined && !this.#beforeGap.has(name)) this.#beforeGap.set(name, after);
        }
      }
      if (change.kind !== 'commit') continue;
      this.#gather(change, routes, batch);
      if (change.isLast) complete = change.tso;
      if (batch.isFull) await send();
    }
    complete = this.tso;
    await send();
    await this.save();
  }

  #gather(
    { tso, cells }: CommitChange,
    routes: ReadonlyMap<string, Route>,
    batch: FeedBatch,
  ): void {
    for (const cell of cells) {
      const route = routes.get(cell.table)!;
      const isOrdered = route.families.get(cell.family);
      // The copy has the commit already, or the family was dropped again.
      if (tso <= route.after || isOrdered === undefined) continue;
      batch.add(cell, tso, isOrdered);
      const rows = this.#changedRows.get(cell.table)?.add(mapKeyOf(cell.row));
      if (rows !== undefined && rows.size > CHANGED_ROWS_MAX) this.#changedRows.delete(cell.table);
    }
  }

  #lagText(sent: bigint): string {
    const lagMs = Number((this.#deps.store.engine.readPoint.appliedTso - sent) >> TSO_COUNTER_BITS);
    return `catching up, ${(lagMs / 1000).toFixed(1)} s behind`;
  }

  /** Compares the table whole or, if it was equal before, the rows that have changed since. */
  async #compare(table: PushedTable): Promise<Cell | null> {
    const cell = await this.#firstDifference(table);
    if (cell !== null) return cell;
    this.#changedRows.set(nameOf(table), new Set());
    this.#beforeGap.delete(nameOf(table));
    return null;
  }

  async #firstDifference({ source: { schema } }: PushedTable): Promise<Cell | null> {
    const { store, cluster, work } = this.#deps;
    const { name } = schema;
    const [here, there] = [store.table(name), cluster.table(name)];
    const families = familyNames(schema);
    const changed = this.#changedRows.get(name);
    this.#begin(`comparing ${name}`, changed === undefined ? scanBytes(store, [name]) : 0);
    if (changed === undefined) {
      const scan = { ...EVERY_VERSION, families };
      const local = here.scan({ ...scan, asOf: this.tso });
      return firstDifference(schema, [local, there.scan(scan)], work);
    }
    const rows = [...changed].sort().map((row) => Buffer.from(row, 'latin1'));
    const get = { versions: Infinity, families };
    for (let at = 0; at < rows.length; at += ROWS_PER_GET) {
      const some = rows.slice(at, at + ROWS_PER_GET);
      const local = await here.getMany(some, { ...get, asOf: this.tso });
      const cell = await firstDifference(schema, [local, await there.getMany(some, get)], work);
      if (cell !== null) return cell;
    }
    return null;
  }

  /** Starts a phase of the progress, which is expected to take `bytes`. */
  #begin(what: string, bytes: number): void {
    const { work } = this.#deps;
    work.bytesTotal = bytes === 0 ? 0 : work.bytes + bytes;
    work.begin(what);
    work.check();
  }
}

/** Which cells of the feed a table takes. */
interface Route {
  readonly after: bigint;
  /** For each family: whether it has NEW_VERSION_BEHAVIOR. */
  readonly families: ReadonlyMap<string, boolean>;
}

function routeOf({ tso, source }: PushedTable): Route {
  const settings = source.schema.families.map((family) => familySettings(family));
  return { after: tso, families: new Map(settings.map((s) => [s.name, s.newVersionBehavior])) };
}
