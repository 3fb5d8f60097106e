/**
 * DDL: changes of namespaces, tables and families. They run one at a time. Each is one install and
 * one commit, made behind the table's write barrier, so that nothing is written for a descriptor
 * that may never become durable.
 *
 * The manifest decides whether a change happened. Its control record in the log only orders it
 * among the commits: a change without a manifest record after a crash was never acknowledged.
 */
import { Mutex } from '../../../io/index.ts';
import { put } from '../../../storage/manifest/index.ts';
import type { Edit } from '../../../storage/manifest/index.ts';
import {
  AS_READY,
  DoNotRetryIOException,
  TableExistsException,
  TableNotDisabledException,
  TableNotEnabledException,
  alterSchema,
  checkNamespaceName,
  checkTexts,
  familyOfName,
  hasHorizon,
  horizonOf,
  parseTable,
  parseTableName,
  refuseNewCoprocessors,
  splitKeysOf,
  withFamily,
  withModifiedFamily,
  withoutFamily,
} from '../../../base/model/index.ts';
import type {
  DropOptions,
  FamilySpec,
  TableDefaults,
  TableSchema,
  TableSpec,
} from '../../../base/model/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import type { Control } from '../../../storage/wal/index.ts';
import type { Installer } from '../install/installer.ts';
import type { Logger } from '../logger.ts';
import { TableIndexes } from '../state/table_indexes.ts';
import type { Settings } from '../options.ts';
import type { Catalog } from '../state/catalog.ts';
import type { FamilyState, TableState } from '../state/table_state.ts';
import {
  checkNamespaceExists,
  checkNamespaceIsNew,
  listNamespaces,
  putNamespace,
  removeNamespace,
} from './namespaces.ts';
import { buildAlterEdits, buildCreateEdits, buildDropEdits, tableRecordOf } from './table_edits.ts';
import { filesBeforeHorizon, purgesOf, withHorizons, withoutHorizons } from './expiry_horizons.ts';
import { checkIndexChange } from './index_changes.ts';
import { withKnownCompleteness } from './index_completeness.ts';
import { refuseNewFaults } from './schema_faults.ts';
import type { NewTable, TableEditSources } from './table_edits.ts';

interface SchemaDependencies extends TableEditSources {
  readonly catalog: Catalog;
  readonly installer: Installer;
  readonly logger: Logger;
  /** Removes what is left of a table that was dropped without its history. */
  readonly forget: (table: TableState) => Promise<void>;
  readonly settings: Pick<Settings, 'tableDefaults' | 'acceptCoprocessors'>;
  readonly isDiskFull: () => Promise<boolean>;
  readonly flush: (table: TableState) => Promise<void>;
  readonly compactMajor: (table: TableState) => Promise<void>;
  readonly freeLogIfFull: () => Promise<void>;
}

/** A table to create, possibly from existing files and in the place of another. */
export interface TableToPlace extends NewTable {
  /** The table that it replaces; null if there must be none of its name. */
  readonly replaces: TableState | null;
}

/** Called before a table, or these families of it, are dropped. Throws if they must stay. */
type DropGuard = (table: TableState, familyIds: readonly number[], force: boolean) => Promise<void>;

interface TruncateOptions extends DropOptions {
  /** Default true. */
  readonly preserveSplits?: boolean;
  /** HBase's rule; default false. */
  readonly mustBeDisabled?: boolean;
}

interface AlterOptions {
  readonly force?: boolean;
  /** The families that get a new index, which a prepared transaction's cells would bypass. */
  readonly indexed?: readonly FamilyState[];
  readonly liftsHorizons?: boolean;
  /** Whether the indexes in these families become complete or incomplete. */
  readonly completeness?: ReadonlyMap<string, boolean>;
}

/** Tables that are dropped and created in one commit. */
interface Replacement {
  readonly dropped: readonly TableState[];
  readonly created: readonly NewTable[];
  readonly force?: boolean | undefined;
  readonly further?: readonly Edit[];
}

export class SchemaChanges {
  readonly #deps: SchemaDependencies;
  readonly #defaults: TableDefaults;
  readonly #mutex = new Mutex();
  /** A lift compacts outside `#mutex`, for which backups and splits wait. */
  readonly #lifts = new Mutex();
  /** The servers of this store. Their clients expect coprocessors to run, as on HBase. */
  readonly servers: Set<object> = new Set();
  /** Runs with the table's write barrier closed. */
  dropGuard: DropGuard = () => Promise.resolve();
  /** Is called once a table has been placed, altered or enabled. It must not throw. */
  onDescribed: (table: TableState) => void = () => undefined;

  constructor(deps: SchemaDependencies) {
    this.#deps = deps;
    this.#defaults = deps.settings.tableDefaults;
  }

  /** Waits for the changes under way. */
  async settled(): Promise<void> {
    await this.#lifts.settled();
    await this.#mutex.settled();
  }

  /** Runs `change` after the earlier ones. No table is created, altered, split or dropped meanwhile. */
  inOrder<T>(change: () => Promise<T>): Promise<T> {
    return this.#mutex.run(change);
  }

  namespaces(): string[] {
    return listNamespaces(this.#deps.manifest);
  }

  async createNamespace(name: string, attributes: Readonly<Record<string, string>>): Promise<void> {
    checkNamespaceName(name);
    await this.#putNamespace('create', name, { ...attributes });
  }

  /** Replaces the attributes of a namespace. */
  modifyNamespace(name: string, attributes: Readonly<Record<string, string>>): Promise<void> {
    return this.#putNamespace('modify', name, { ...attributes });
  }

  async #putNamespace(
    verb: 'create' | 'modify',
    name: string,
    attributes: Readonly<Record<string, string>>,
  ): Promise<void> {
    const { manifest, installer } = this.#deps;
    checkTexts(attributes);
    await this.inOrder(() => {
      if (verb === 'create') checkNamespaceIsNew(manifest, name);
      else checkNamespaceExists(manifest, name);
      return installer.commitControl({ kind: `${verb}Namespace`, namespace: name }, (tso) => [
        putNamespace(manifest, name, attributes, tso),
      ]);
    });
  }

  async dropNamespace(name: string): Promise<void> {
    const { manifest, catalog, installer } = this.#deps;
    await this.inOrder(() => {
      const edit = removeNamespace(manifest, catalog, name);
      return installer.commitControl({ kind: 'dropNamespace', namespace: name }, () => [edit]);
    });
  }

  async createTable(spec: TableSpec): Promise<void> {
    const parsed = withoutHorizons(parseTable(spec, this.#defaults));
    const schema = withKnownCompleteness(null, parsed, undefined);
    this.#checkChange(null, schema);
    checkIndexChange(null, schema);
    const startKeys = ['', ...splitKeysOf(spec)].map(toKey);
    const place = { schema, startKeys, enabled: true, replaces: null };
    await this.inOrder(() =>
      this.placeTables({ kind: 'createTable', table: schema.name }, [place]),
    );
  }

  /**
   * Creates these tables in one commit, together with the `further` edits. Call it inside
   * `inOrder`. Throws NamespaceNotFoundException, TableExistsException and what a drop throws.
   */
  async placeTables(
    control: Control,
    places: readonly TableToPlace[],
    further: readonly Edit[] = [],
  ): Promise<void> {
    const { manifest, catalog } = this.#deps;
    for (const { schema, replaces } of places) {
      checkNamespaceExists(manifest, parseTableName(schema.name).namespace);
      if (replaces === null && catalog.find(schema.name) !== undefined) {
        throw new TableExistsException(`Table ${schema.name} already exists`);
      }
    }
    const dropped = places.flatMap(({ replaces }) => replaces ?? []);
    await this.#replace(control, { dropped, created: places, further });
  }

  /** Replaces a table by an empty one with a new id, and the same regions or a single one. */
  truncateTable(name: string, options: TruncateOptions = {}): Promise<void> {
    return this.inOrder(async () => {
      const old = this.#deps.catalog.get(name);
      if (options.mustBeDisabled === true && old.enabled) {
        throw new TableNotDisabledException(`Table ${old.name} should be disabled before truncate`);
      }
      const kept = options.preserveSplits === false ? old.regions.slice(0, 1) : old.regions;
      const startKeys = kept.map((region) => region.startKey);
      const control = { kind: 'truncateTable', table: old.name } as const;
      await this.#replace(control, {
        dropped: [old],
        created: [{ schema: old.schema, startKeys, enabled: true }],
        force: options.force,
      });
    });
  }

  dropTable(name: string, { force }: DropOptions = {}): Promise<void> {
    return this.inOrder(async () => {
      const table = this.#deps.catalog.get(name);
      if (table.enabled) {
        throw new TableNotDisabledException(`Table ${table.name} should be disabled before drop`);
      }
      const control = { kind: 'dropTable', table: table.name } as const;
      await this.#replace(control, { dropped: [table], created: [], force });
    });
  }

  /** A dropped table stays readable as of earlier TSOs until the retention has passed. */
  async #replace(control: Control, change: Replacement): Promise<void> {
    const { dropped, created, force = false, further = [] } = change;
    const deps = this.#deps;
    const kept = new Set<TableState>();
    await deps.installer.install({
      tables: dropped,
      changes: 'table',
      control,
      freesSpace: dropped.length > 0,
      prepare: async () => {
        for (const table of dropped) {
          if (await this.#prepareDrop(table, table.families, force)) kept.add(table);
        }
        await this.#giveUpHistoryIfFull(kept);
      },
      plan: (takeTso) => {
        for (const table of dropped) if (!kept.has(table)) deps.past.floors.checkNotPinned(table);
        const tso = takeTso();
        const creations = created.flatMap((table) => buildCreateEdits(deps, table, tso));
        const drops = dropped.flatMap((table) => buildDropEdits(deps, table, kept.has(table), tso));
        return { edits: [...drops, ...creations, ...further] };
      },
    });
    for (const table of created.flatMap(({ schema }) => deps.catalog.find(schema.name) ?? []))
      this.onDescribed(table);
    const forgotten = dropped.filter((table) => !kept.has(table));
    if (forgotten.length > 0) await deps.freeLogIfFull();
    for (const table of forgotten) {
      await deps
        .forget(table)
        .catch((err: unknown) =>
          deps.logger.warn({ err }, 'failed to clean up after a dropped table'),
        );
    }
  }

  /**
   * Asks the drop guard, then flushes, so that time-travel reads of the dropped data need no log.
   * Returns false if the flush failed: the history is then given up, because the caller may be
   * dropping to free disk space. Throws DoNotRetryIOException if a snapshot pins that history.
   */
  async #prepareDrop(
    table: TableState,
    families: readonly FamilyState[],
    force: boolean,
  ): Promise<boolean> {
    const familyIds = families.map(({ id }) => id);
    await this.dropGuard(table, familyIds, force);
    try {
      await this.#deps.flush(table);
      return true;
    } catch (error) {
      this.#deps.past.floors.checkNotPinned(table, error);
      const fields = { err: error, table: table.name };
      this.#deps.logger.warn(
        fields,
        'failed to flush a table before its drop: it keeps no history',
      );
      return false;
    }
  }

  /** A drop frees no space while it keeps history, so a full disk discards unpinned history. */
  async #giveUpHistoryIfFull(kept: Set<TableState>): Promise<void> {
    const { past, logger, isDiskFull } = this.#deps;
    if (kept.size === 0 || !(await isDiskFull())) return;
    for (const table of kept) {
      if (past.floors.isPinned(table)) continue;
      kept.delete(table);
      logger.warn({ table: table.name }, 'the disk is full: the dropped table keeps no history');
    }
  }

  /** Alters the table to the descriptor that `next` computes, once earlier DDL has finished. */
  async redescribe(
    name: string,
    next: (old: TableSchema) => TableSchema,
    { force = false }: DropOptions = {},
  ): Promise<void> {
    const unaltered = await this.inOrder(async () => {
      const table = this.#deps.catalog.get(name);
      const schema = next(table.schema);
      const begun = checkIndexChange(table.schema, schema).flatMap(({ parts }) => parts);
      // Without an index no write is checked against the horizons, so they go before the last one.
      if (hasHorizon(table.schema) && TableIndexes.of(schema) === null) {
        this.#checkChange(table.schema, schema);
        return table;
      }
      const indexed = table.families.filter(({ settings }) =>
        begun.some(({ column }) => familyOfName(column) === settings.name),
      );
      await this.#alter(table, schema, { force, indexed });
      return null;
    });
    if (unaltered === null) return;
    await this.liftHorizons(unaltered, { mayRevive: true });
    await this.redescribe(name, next, { force });
  }

  /**
   * Removes the table's expiry horizons and the cells that they hide, so that it can take older
   * timestamps. Throws DoNotRetryIOException if the table cannot be compacted, unless `mayRevive`.
   */
  liftHorizons(
    table: TableState,
    { mayRevive = false }: { mayRevive?: boolean } = {},
  ): Promise<void> {
    const isLive = (): boolean => table.current.droppedTso === null;
    const horizons = (): string => table.schema.families.map(horizonOf).join();
    return this.#lifts.run(async () => {
      while (isLive() && hasHorizon(table.schema)) {
        const purged = horizons();
        await this.#purgeExpired(table).catch((err: unknown) => {
          if (!mayRevive) throw err;
          this.#deps.logger.warn({ err, table: table.name }, 'failed to remove expired cells');
        });
        await this.inOrder(async () => {
          if (isLive() && horizons() === purged)
            await this.#alter(table, table.schema, { liftsHorizons: true });
        });
      }
    });
  }

  async #purgeExpired(table: TableState): Promise<void> {
    await this.#deps.flush(table);
    const files = new Set(filesBeforeHorizon(table));
    if (files.size > 0) await this.#deps.compactMajor(table);
    if (filesBeforeHorizon(table).some((file) => files.has(file))) {
      throw new DoNotRetryIOException(
        `Table ${table.name} needs a major compaction before it takes timestamps that had expired when its ttl was raised: set COMPACTION_ENABLED`,
      );
    }
    for (const purge of purgesOf(table)) await this.#deps.installer.commitControl(purge, () => []);
  }

  /** Ends the build of the index in this family. Does nothing if that was dropped or has ended. */
  markIndexReady(table: TableState, family: string): Promise<void> {
    return this.inOrder(async () => {
      const state = table.families[table.knownFamilyIndex(family)]?.settings.index;
      if (table.current.droppedTso !== null || state !== 'building') return;
      const ready = { name: family, METADATA: AS_READY };
      await this.#alter(table, withModifiedFamily(table.schema, ready, this.#defaults));
    });
  }

  /** Marks an index as incomplete, which also restarts its completion. */
  markIncomplete(table: TableState, family: string): Promise<void> {
    return this.inOrder(() => this.#setCompleteness(table, family, false));
  }

  /** Ends a completion, unless the table has been altered since `describedTso`, when it began. */
  markComplete(table: TableState, family: string, describedTso: bigint): Promise<void> {
    return this.inOrder(async () => {
      if (table.describedTso === describedTso) await this.#setCompleteness(table, family, true);
    });
  }

  async #setCompleteness(table: TableState, family: string, isComplete: boolean): Promise<void> {
    if (table.current.droppedTso !== null) return;
    await this.#alter(table, table.schema, { completeness: new Map([[family, isComplete]]) });
  }

  async alterTable(spec: TableSpec): Promise<void> {
    await this.redescribe(spec.name, (old) =>
      alterSchema(old, { ...spec, name: old.name }, this.#defaults),
    );
  }

  addFamily(name: string, family: FamilySpec | string): Promise<void> {
    return this.redescribe(name, (old) => withFamily(old, family, this.#defaults));
  }

  modifyFamily(name: string, family: FamilySpec): Promise<void> {
    return this.redescribe(name, (old) => withModifiedFamily(old, family, this.#defaults));
  }

  dropFamily(name: string, family: string, options: DropOptions = {}): Promise<void> {
    return this.redescribe(name, (old) => withoutFamily(old, family), options);
  }

  #checkChange(old: TableSchema | null, next: TableSchema): void {
    refuseNewFaults(old, next, this.#defaults);
    if (!(this.#deps.settings.acceptCoprocessors ?? this.servers.size === 0))
      refuseNewCoprocessors(old, next);
  }

  async #alter(
    table: TableState,
    given: TableSchema,
    { force = false, indexed = [], liftsHorizons = false, completeness }: AlterOptions = {},
  ): Promise<void> {
    const { manifest, past, installer } = this.#deps;
    const schema = withKnownCompleteness(table.schema, given, completeness);
    this.#checkChange(table.schema, schema);
    const names = new Set(schema.families.map(({ name }) => name));
    const leaving = table.families.filter(({ settings }) => !names.has(settings.name));
    let keepsHistory = true;
    await installer.install({
      tables: [table],
      changes: 'table',
      control: { kind: 'alterTable', table: table.name },
      freesSpace: leaving.length > 0,
      prepare: async () => {
        const ids = indexed.map(({ id }) => id);
        if (ids.length > 0) await this.dropGuard(table, ids, false);
        if (leaving.length > 0) keepsHistory = await this.#prepareDrop(table, leaving, force);
        else await this.#flushAsAtClose(table);
      },
      plan: (takeTso) => {
        if (!keepsHistory) past.floors.checkNotPinned(table);
        const tso = takeTso();
        const next = liftsHorizons
          ? withoutHorizons(schema)
          : withHorizons(table.schema, schema, physicalMsOf(tso));
        const edits = buildAlterEdits(manifest, table, next, tso);
        return { edits: keepsHistory ? edits : [...edits, past.floors.raise(table.id, tso)] };
      },
    });
    this.onDescribed(table);
  }

  /**
   * HBase reopens a table's regions for every alter and closes them for a disable, which flushes
   * them under the old settings (HRegion#close). Raising VERSIONS or TTL therefore does not bring
   * back cells that were hidden in memory. If the flush fails, the change goes ahead: the cells are
   * still in the log, and the caller may be altering the table to free disk space.
   */
  async #flushAsAtClose(table: TableState): Promise<void> {
    try {
      await this.#deps.flush(table);
    } catch (error) {
      const fields = { err: error, table: table.name };
      this.#deps.logger.warn(fields, 'failed to flush a table before changing it');
    }
  }

  setEnabled(name: string, enabled: boolean): Promise<void> {
    const { manifest, catalog, installer } = this.#deps;
    return this.inOrder(async () => {
      const table = catalog.get(name);
      if (table.enabled === enabled) {
        if (enabled) throw new TableNotDisabledException(`Table ${table.name} is not disabled`);
        throw new TableNotEnabledException(`Table ${table.name} is not enabled`);
      }
      await installer.install({
        tables: [table],
        changes: 'table',
        control: { kind: enabled ? 'enableTable' : 'disableTable', table: table.name },
        freesSpace: !enabled,
        ...(enabled ? {} : { prepare: () => this.#flushAsAtClose(table) }),
        plan: (takeTso) => {
          takeTso();
          return { edits: [put('table', { ...tableRecordOf(manifest, table), enabled })] };
        },
      });
      this.onDescribed(table);
    });
  }
}

const toKey = (key: Uint8Array | string): Uint8Array =>
  typeof key === 'string' ? Buffer.from(key, 'latin1') : key;
