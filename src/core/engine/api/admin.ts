/** The administration of an embedded store. */
import {
  TableNotFoundException,
  checkNamespaceName,
  checkOptionNames,
  isHiddenTable,
  parseTableName,
  requireObject,
  toRow,
} from '../../../base/model/index.ts';
import { createWith } from '../../../base/model/conveniences.ts';
import type {
  Admin,
  BulkLoadResult,
  Bytes,
  CreateTableOptions,
  DropOptions,
  FamilySpec,
  MaintainOptions,
  MaintainResult,
  NormalizeResult,
  RegionSwitch,
  SnapshotDescription,
  TableDescription,
  TableSnapshotOptions,
  TableSpec,
  TruncateOptions,
  VacuumResult,
} from '../../../base/model/index.ts';
import {
  checkMaintainOptions,
  checkedSwitch,
  patternOf,
} from '../../../base/model/admin_arguments.ts';
import { checkNamespaceExists } from '../admin/namespaces.ts';
import type { RegionServer } from '../region_server.ts';
import type { TableState } from '../state/table_state.ts';

const COMPACT_OPTIONS: ReadonlySet<string> = new Set(['major']);
const LIST_OPTIONS: ReadonlySet<string> = new Set(['namespace', 'pattern']);
const DROP_OPTIONS: ReadonlySet<string> = new Set(['force']);
const TRUNCATE_OPTIONS: ReadonlySet<string> = new Set(['force', 'preserveSplits']);
const BULK_LOAD_OPTIONS: ReadonlySet<string> = new Set(['move']);

export class EmbeddedAdmin implements Admin {
  readonly #engine: RegionServer;

  constructor(engine: RegionServer) {
    this.#engine = engine;
  }

  #run<T>(change: () => Promise<T>): Promise<T> {
    return this.#engine.track(change);
  }

  /** As `#run`, but throws TableNotFoundException for a system table. */
  async #change<T>(table: string, change: () => Promise<T>): Promise<T> {
    if (isHiddenTable(table)) throw new TableNotFoundException(`Table '${table}' was not found`);
    return this.#run(change);
  }

  createNamespace(name: string, attributes: Readonly<Record<string, string>> = {}): Promise<void> {
    return this.#run(() => this.#engine.schema.createNamespace(name, attributes));
  }

  dropNamespace(name: string): Promise<void> {
    return this.#run(() => this.#engine.schema.dropNamespace(name));
  }

  listNamespaces(): Promise<string[]> {
    return this.#run(async () => this.#engine.schema.namespaces());
  }

  describeNamespace(name: string): Promise<Record<string, string>> {
    return this.#run(async () => {
      checkNamespaceName(name);
      checkNamespaceExists(this.#engine.manifest, name);
      return { ...this.#engine.manifest.get('namespace', name)?.configuration };
    });
  }

  async alterNamespace(name: string, attributes: Readonly<Record<string, string>>): Promise<void> {
    checkNamespaceName(name);
    requireObject(attributes, 'Attributes of a namespace');
    return this.#run(() => this.#engine.schema.modifyNamespace(name, attributes));
  }

  createTable(spec: TableSpec, options: CreateTableOptions = {}): Promise<void> {
    const name = (spec as TableSpec | null)?.name ?? '';
    return createWith(options, () =>
      this.#change(name, () => this.#engine.schema.createTable(spec)),
    );
  }

  async alterTable(spec: TableSpec): Promise<void> {
    requireObject(spec, 'The description of a table');
    return this.#change(spec.name, () => this.#engine.schema.alterTable(spec));
  }

  addFamily(table: string, family: FamilySpec | string): Promise<void> {
    return this.#change(table, () => this.#engine.schema.addFamily(table, family));
  }

  modifyFamily(table: string, family: FamilySpec): Promise<void> {
    return this.#change(table, () => this.#engine.schema.modifyFamily(table, family));
  }

  dropFamily(table: string, family: string, options: DropOptions = {}): Promise<void> {
    checkOptionNames(options, DROP_OPTIONS, 'dropFamily');
    return this.#change(table, () => this.#engine.schema.dropFamily(table, family, options));
  }

  enableTable(table: string): Promise<void> {
    return this.#change(table, () => this.#engine.schema.setEnabled(table, true));
  }

  disableTable(table: string): Promise<void> {
    return this.#change(table, () => this.#engine.schema.setEnabled(table, false));
  }

  isEnabled(table: string): Promise<boolean> {
    return this.#run(async () => this.#engine.catalog.get(table).enabled);
  }

  truncateTable(table: string, options: TruncateOptions = {}): Promise<void> {
    checkOptionNames(options, TRUNCATE_OPTIONS, 'truncateTable');
    return this.#change(table, () => this.#engine.schema.truncateTable(table, options));
  }

  dropTable(table: string, options: DropOptions = {}): Promise<void> {
    checkOptionNames(options, DROP_OPTIONS, 'dropTable');
    return this.#change(table, () => this.#engine.schema.dropTable(table, options));
  }

  tableExists(table: string): Promise<boolean> {
    return this.#run(
      async () => !isHiddenTable(table) && this.#engine.catalog.find(table) !== undefined,
    );
  }

  describeTable(name: string): Promise<TableDescription> {
    return this.#run(async () => {
      const table = this.#engine.catalog.get(name);
      return {
        ...table.schema,
        enabled: table.enabled,
        splits: table.regions.map((region) => Uint8Array.from(region.startKey)),
      };
    });
  }

  flush(name?: string): Promise<void> {
    const { catalog, background } = this.#engine;
    return this.#run(async () => {
      const tables = name === undefined ? [...catalog.tables()] : [catalog.get(name)];
      for (const table of tables) await background.flushTable(table);
    });
  }

  compact(name: string, options: { major?: boolean } = {}): Promise<void> {
    const { catalog, maintenance } = this.#engine;
    checkOptionNames(options, COMPACT_OPTIONS, 'compact');
    return this.#run(() => maintenance.compact(catalog.get(name), options.major === true));
  }

  async maintain(options: MaintainOptions = {}): Promise<MaintainResult> {
    checkMaintainOptions(options);
    return this.#run(() => this.#engine.maintenance.run(options));
  }

  vacuum(table: string): Promise<VacuumResult> {
    return this.#change(table, () => this.#engine.vacuum.run(table));
  }

  snapshot(
    name: string,
    tables: string | readonly string[],
    options?: TableSnapshotOptions,
  ): Promise<void> {
    return this.#run(() => this.#engine.snapshots.create(name, tables, options));
  }

  listSnapshots(options: { pattern?: string } = {}): Promise<SnapshotDescription[]> {
    return this.#run(async () => this.#engine.snapshots.list(patternOf(options.pattern)));
  }

  deleteSnapshot(name: string): Promise<void> {
    return this.#run(() => this.#engine.snapshots.delete(name));
  }

  cloneSnapshot(name: string, table: string | Readonly<Record<string, string>>): Promise<void> {
    return this.#run(() => this.#engine.snapshots.clone(name, table));
  }

  restoreSnapshot(name: string): Promise<void> {
    return this.#run(() => this.#engine.snapshots.restore(name));
  }

  bulkLoad(table: string, dir: string, options: { move?: boolean } = {}): Promise<BulkLoadResult> {
    checkOptionNames(options, BULK_LOAD_OPTIONS, 'bulkLoad');
    return this.#run(() => this.#engine.bulkLoad.load(table, dir, options.move === true));
  }

  split(target: string, row?: Bytes): Promise<void> {
    const { splitter, catalog } = this.#engine;
    return this.#run(async () => {
      const at = row === undefined ? null : toRow(row);
      const table = splitter.tableOfRegion(target);
      if (table === null) await splitter.splitTable(catalog.enabled(target), at);
      else await splitter.split(table, splitter.region(table, target), at);
    });
  }

  mergeRegions(name: string, one: string, other: string): Promise<void> {
    const { splitter, catalog } = this.#engine;
    return this.#run(async () => {
      const table = catalog.enabled(name);
      await splitter.merge(table, splitter.region(table, one), splitter.region(table, other));
    });
  }

  isSwitchOn(name: RegionSwitch): Promise<boolean> {
    return this.#run(async () => this.#engine.splitter.isOn(checkedSwitch(name)));
  }

  setSwitch(name: RegionSwitch, on: boolean): Promise<boolean> {
    return this.#run(() => this.#engine.splitter.turn(checkedSwitch(name), on));
  }

  normalize(name?: string): Promise<NormalizeResult> {
    const { splitter, catalog } = this.#engine;
    return this.#run(async () => {
      const wants = ({ schema }: TableState): boolean =>
        schema.attributes['NORMALIZATION_ENABLED']?.toLowerCase() === 'true';
      const tables =
        name === undefined ? [...catalog.tables()].filter(wants) : [catalog.enabled(name)];
      return splitter.normalize(tables);
    });
  }

  listTables(options: { namespace?: string; pattern?: string } = {}): Promise<string[]> {
    return this.#run(async () => {
      checkOptionNames(options, LIST_OPTIONS, 'listTables');
      const matches = patternOf(options.pattern);
      const names = [...this.#engine.catalog.tables()].map((table) => table.name);
      return names
        .filter((name) => {
          if (isHiddenTable(name)) return false;
          const { namespace } = parseTableName(name);
          return (
            (options.namespace === undefined || namespace === options.namespace) && matches(name)
          );
        })
        .sort();
    });
  }
}
