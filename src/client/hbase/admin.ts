/** Administration through HBase's master. A change returns when its procedure has finished. */
import {
  BY_SERVER,
  IllegalArgumentException,
  SnapshotDoesNotExistException,
  TableExistsException,
  TableNotDisabledException,
  alterSchema,
  canonicalTableName,
  checkNamespaceName,
  checkOptionNames,
  checkSnapshotName,
  parseTable,
  snapshotAttributes,
  parseTableName,
  requireObject,
  splitKeysOf,
  withFamily,
  withModifiedFamily,
  withoutFamily,
} from '../../base/model/index.ts';
import { createWith } from '../../base/model/conveniences.ts';
import { mapExistingTables } from '../../base/model/existing_tables.ts';
import type {
  Bytes,
  CreateTableOptions,
  DropOptions,
  FamilySpec,
  PortableAdmin,
  PortableSnapshot,
  RegionSwitch,
  TableDescription,
  TableSchema,
  TableSnapshotOptions,
  TableSpec,
  TruncateOptions,
} from '../../base/model/index.ts';
import { checkedSwitch, patternOf } from '../../base/model/admin_arguments.ts';
import {
  Fields,
  MessageWriter,
  decodeNamespace,
  decodeTableName,
  encodeNamespace,
  encodeTable,
  encodeTableName,
} from '../../protocol/hbase/index.ts';
import type { Decoded } from '../../protocol/hbase/admin/schema.ts';
import { notOnHBase } from '../errors.ts';
import type { Limits } from '../options.ts';
import { codeOf } from '../rpc/session.ts';
import { ownRow } from '../../base/mutation/index.ts';
import { AdminCalls } from './admin_calls.ts';
import type { Cluster } from './cluster.ts';
import { holds, tableNotFound } from './locator.ts';
import type { Region } from './locator.ts';
import { regionNamed } from './transact.ts';

/** `force` concerns prepared transactions, of which HBase has none. */
const DROP_OPTIONS: ReadonlySet<string> = new Set(['force']);
/** MasterSwitchType. */
const SWITCH_KINDS = { split: 0, merge: 1 } as const;
const ENCODED_REGION_NAME = 2;

export class HBaseAdmin implements PortableAdmin {
  readonly #cluster: Cluster;
  readonly #limits: Limits;

  constructor(cluster: Cluster, limits: Limits) {
    this.#cluster = cluster;
    this.#limits = limits;
  }

  #run<T>(what: string, work: (calls: AdminCalls) => Promise<T>): Promise<T> {
    const cluster = this.#cluster;
    return cluster.session.run(what, this.#limits, (op) => work(new AdminCalls(cluster, op)));
  }

  /** As `#run`, for work on a table. */
  async #on<T>(
    what: string,
    name: string,
    work: (calls: AdminCalls, table: string) => Promise<T>,
  ): Promise<T> {
    const table = canonicalTableName(name);
    return this.#run(`${what} of table '${table}'`, (calls) => work(calls, table));
  }

  async createNamespace(
    name: string,
    attributes: Readonly<Record<string, string>> = {},
  ): Promise<void> {
    checkNamespaceName(name);
    requireObject(attributes, 'Attributes of a namespace');
    const descriptor = encodeNamespace({ name, configuration: attributes });
    return this.#run(`createNamespace '${name}'`, (calls) =>
      calls.procedure('CreateNamespace', { descriptor }),
    );
  }

  async dropNamespace(name: string): Promise<void> {
    checkNamespaceName(name);
    const request = { name: Buffer.from(name) };
    return this.#run(`dropNamespace '${name}'`, (calls) =>
      calls.procedure('DeleteNamespace', request),
    );
  }

  async listNamespaces(): Promise<string[]> {
    const { names } = await this.#run('listNamespaces', (calls) =>
      calls.read('ListNamespaces', {}),
    );
    return names.map((name) => Buffer.from(name).toString()).sort();
  }

  async describeNamespace(name: string): Promise<Record<string, string>> {
    checkNamespaceName(name);
    const { value } = await this.#run(`describeNamespace '${name}'`, (calls) =>
      calls.read('GetNamespaceDescriptor', { value: name }),
    );
    return { ...decodeNamespace(value === undefined ? null : new Fields(value)).configuration };
  }

  async alterNamespace(name: string, attributes: Readonly<Record<string, string>>): Promise<void> {
    checkNamespaceName(name);
    requireObject(attributes, 'Attributes of a namespace');
    const descriptor = encodeNamespace({ name, configuration: attributes });
    return this.#run(`alterNamespace '${name}'`, (calls) =>
      calls.procedure('ModifyNamespace', { descriptor }),
    );
  }

  /** @internal */
  async clusterStatus(parts: number[] = []): Promise<Decoded<'ClusterStatus'> | undefined> {
    const read = (calls: AdminCalls) => calls.read('GetClusterStatus', { values: parts });
    return (await this.#run('clusterStatus', read)).status;
  }

  async createTable(spec: TableSpec, options: CreateTableOptions = {}): Promise<void> {
    const schema = parseTable(spec, BY_SERVER);
    const request = { schema: encodeTable(schema), splitKeys: splitKeysOf(spec) };
    await createWith(options, async () => {
      await this.#on('createTable', schema.name, (calls) =>
        calls.procedure('CreateTable', request),
      );
    });
    this.#cluster.locator.forget(schema.name);
  }

  /** HBase replaces the whole descriptor, so of two concurrent changes one may undo the other. */
  #alter(what: string, name: string, change: (old: TableSchema) => TableSchema): Promise<void> {
    return this.#on(what, name, async (calls, table) => {
      const schema = encodeTable(change(await calls.schema(table)));
      await calls.procedure('ModifyTable', { name: encodeTableName(table), schema });
    });
  }

  async alterTable(spec: TableSpec): Promise<void> {
    requireObject(spec, 'The description of a table');
    return this.#alter('alterTable', spec.name, (old) => alterSchema(old, spec, BY_SERVER));
  }

  addFamily(table: string, family: FamilySpec | string): Promise<void> {
    return this.#alter('addFamily', table, (old) => withFamily(old, family, BY_SERVER));
  }

  modifyFamily(table: string, family: FamilySpec): Promise<void> {
    return this.#alter('modifyFamily', table, (old) => withModifiedFamily(old, family, BY_SERVER));
  }

  async dropFamily(table: string, family: string, options: DropOptions = {}): Promise<void> {
    checkOptionNames(options, DROP_OPTIONS, 'dropFamily');
    return this.#alter('dropFamily', table, (old) => withoutFamily(old, family));
  }

  #change(
    what: string,
    method: 'EnableTable' | 'DisableTable' | 'DeleteTable',
    name: string,
  ): Promise<void> {
    return this.#on(what, name, async (calls, table) => {
      await calls.procedure(method, { name: encodeTableName(table) });
      this.#cluster.locator.forget(table);
    });
  }

  enableTable(table: string): Promise<void> {
    return this.#change('enableTable', 'EnableTable', table);
  }

  disableTable(table: string): Promise<void> {
    return this.#change('disableTable', 'DisableTable', table);
  }

  async dropTable(table: string, options: DropOptions = {}): Promise<void> {
    checkOptionNames(options, DROP_OPTIONS, 'dropTable');
    return this.#change('dropTable', 'DeleteTable', table);
  }

  /** Disables an enabled table first, as HBase's shell does. */
  async truncateTable(name: string, options: TruncateOptions = {}): Promise<void> {
    checkOptionNames(options, new Set([...DROP_OPTIONS, 'preserveSplits']), 'truncateTable');
    if (await this.isEnabled(name)) await this.disableTable(name);
    return this.#on('truncateTable', name, async (calls, table) => {
      await calls.procedure('truncateTable', {
        name: encodeTableName(table),
        preserveSplits: options.preserveSplits ?? true,
      });
      this.#cluster.locator.forget(table);
    });
  }

  isEnabled(name: string): Promise<boolean> {
    return this.#on('isEnabled', name, async (calls, table) => {
      const state = await calls.state(table);
      if (state === null) throw tableNotFound(table);
      return state === 'ENABLED';
    });
  }

  tableExists(name: string): Promise<boolean> {
    return this.#on(
      'tableExists',
      name,
      async (calls, table) => (await calls.state(table)) !== null,
    );
  }

  describeTable(name: string): Promise<TableDescription> {
    return this.#on('describeTable', name, async (calls, table) => ({
      ...(await calls.schema(table)),
      enabled: (await calls.state(table)) === 'ENABLED',
      splits: (await calls.regions(table)).map(({ startKey }) => Uint8Array.from(startKey)),
    }));
  }

  async listTables(options: { namespace?: string; pattern?: string } = {}): Promise<string[]> {
    checkOptionNames(options, new Set(['namespace', 'pattern']), 'listTables');
    const matches = patternOf(options.pattern);
    const { names } = await this.#run('listTables', (calls) => calls.read('GetTableNames', {}));
    const isWanted = (name: string): boolean =>
      matches(name) && [undefined, parseTableName(name).namespace].includes(options.namespace);
    return names
      .map((name) => decodeTableName(new Fields(name)))
      .filter(isWanted)
      .sort();
  }

  async flush(name?: string): Promise<void> {
    if (name === undefined) {
      await mapExistingTables(await this.listTables(), (one) => this.flush(one));
      return;
    }
    // Disabling a table has flushed it.
    if (!(await this.isEnabled(name))) return;
    await this.#on('flush', name, (calls, table) =>
      calls.eachRegion(table, (row) => calls.region('FlushRegion', table, row, {})),
    );
  }

  /** HBase queues the compactions. This waits for those that have started. */
  async compact(name: string, options: { major?: boolean } = {}): Promise<void> {
    checkOptionNames(options, new Set(['major']), 'compact');
    return this.#on('compact', name, async (calls, table) => {
      await calls.eachRegion(table, (row) =>
        calls.region('CompactRegion', table, row, { major: options.major === true }),
      );
      await calls.eachRegion(table, (row) =>
        calls.until(
          async () =>
            !(await calls.region('GetRegionInfo', table, row, { withCompaction: true })).compaction,
        ),
      );
    });
  }

  async snapshot(
    name: string,
    tables: string | readonly string[],
    options: TableSnapshotOptions = {},
  ): Promise<void> {
    checkSnapshotName(name);
    const maxFileSize = snapshotAttributes(name, options)['MAX_FILESIZE'] ?? null;
    const [first, ...others] = [tables].flat();
    if (others.length > 0) throw notOnHBase('A snapshot of several tables', 'take one of each');
    return this.#on('snapshot', first!, async (calls, table) => {
      if ((await calls.state(table)) === null) throw tableNotFound(table);
      const request = { snapshot: { name, table, maxFileSize } };
      const { procId } = await calls.write('Snapshot', request);
      if (procId !== undefined) return calls.finished(procId);
      return calls.until(async () => (await calls.read('IsSnapshotDone', request)).value === true);
    });
  }

  async listSnapshots(options: { pattern?: string } = {}): Promise<PortableSnapshot[]> {
    const matches = patternOf(options.pattern);
    const { snapshots } = await this.#run('listSnapshots', (calls) =>
      calls.read('GetCompletedSnapshots', {}),
    );
    return snapshots
      .filter(({ name = '' }) => matches(name))
      .map(({ name = '', table = '', createdMs }) => ({
        name,
        createdMs: Number(createdMs ?? 0),
        tables: [table],
      }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async deleteSnapshot(name: string): Promise<void> {
    checkSnapshotName(name);
    await this.#run(`deleteSnapshot '${name}'`, (calls) =>
      calls.write('DeleteSnapshot', { snapshot: { name } }),
    );
  }

  async cloneSnapshot(
    name: string,
    table: string | Readonly<Record<string, string>>,
  ): Promise<void> {
    const source = await this.#snapshotTable(name);
    const target = typeof table === 'string' ? table : table[source];
    if (target === undefined) {
      throw new IllegalArgumentException(`cloneSnapshot needs a name for the clone of '${source}'`);
    }
    // HBase would restore into an existing table that is disabled.
    if (await this.tableExists(target)) throw new TableExistsException(`Table '${target}' exists`);
    return this.#restore('cloneSnapshot', name, target);
  }

  async restoreSnapshot(name: string): Promise<void> {
    return this.#restore('restoreSnapshot', name, await this.#snapshotTable(name));
  }

  async #snapshotTable(name: string): Promise<string> {
    checkSnapshotName(name);
    const found = (await this.listSnapshots()).find((snapshot) => snapshot.name === name);
    if (found !== undefined) return found.tables[0]!;
    throw new SnapshotDoesNotExistException(`Snapshot '${name}' does not exist`);
  }

  #restore(what: string, name: string, target: string): Promise<void> {
    return this.#on(what, target, async (calls, table) => {
      if (what === 'restoreSnapshot' && (await calls.state(table)) === 'ENABLED') {
        throw new TableNotDisabledException(
          `Table '${table}' must be disabled to restore '${name}'`,
        );
      }
      await calls.procedure('RestoreSnapshot', { snapshot: { name, table } });
      this.#cluster.locator.forget(table);
    });
  }

  async split(target: string, row?: Bytes): Promise<void> {
    const at = row === undefined ? null : ownRow(row);
    return this.#run(`split of '${target}'`, async (calls) => {
      const isRegion =
        target.includes(',') ||
        (/^[\da-f]{32}$/.test(target) && (await calls.state(target)) === null);
      const regions = isRegion
        ? [regionNamed(await calls.regions(null), target)]
        : (await calls.regions(canonicalTableName(target))).filter(
            (one) => at === null || holds(one, at),
          );
      await splitEach(calls, regions, at);
      for (const { table } of regions) this.#cluster.locator.forget(table);
    });
  }

  mergeRegions(name: string, one: string, other: string): Promise<void> {
    return this.#on('mergeRegions', name, async (calls, table) => {
      const known = await calls.regions(table);
      const regions = [one, other].map((region) =>
        new MessageWriter()
          .int(1, ENCODED_REGION_NAME)
          .text(2, regionNamed(known, region).encodedName)
          .finish(),
      );
      await calls.procedure('MergeTableRegions', { regions });
      this.#cluster.locator.forget(table);
    });
  }

  async isSwitchOn(name: RegionSwitch): Promise<boolean> {
    checkedSwitch(name);
    const { value } = await this.#run('isSwitchOn', (calls) =>
      name === 'normalizer'
        ? calls.read('IsNormalizerEnabled', {})
        : calls.read('IsSplitOrMergeEnabled', { value: SWITCH_KINDS[name] }),
    );
    return value === true;
  }

  async setSwitch(name: RegionSwitch, on: boolean): Promise<boolean> {
    checkedSwitch(name);
    return this.#run('setSwitch', async (calls) => {
      if (name === 'normalizer')
        return (await calls.write('SetNormalizerRunning', { value: on })).value === true;
      const request = { on, synchronous: true, kinds: [SWITCH_KINDS[name]] };
      return (await calls.write('SetSplitOrMergeEnabled', request)).values[0] === true;
    });
  }

  /** @internal For callers without types. */
  bulkLoad(): Promise<never> {
    return Promise.reject(notOnHBase('bulkLoad', 'run hbase completebulkload'));
  }

  /** @internal For callers without types. */
  maintain(): Promise<never> {
    return Promise.reject(notOnHBase('maintain', 'the region servers do that in the background'));
  }

  /** @internal For callers without types. */
  vacuum(): Promise<never> {
    return Promise.reject(notOnHBase('vacuum', 'use compact with { major: true }'));
  }

  /** @internal For callers without types. */
  normalize(): Promise<never> {
    return Promise.reject(
      notOnHBase('normalize', "the master's normalizer runs in the background"),
    );
  }
}

/** Throws if no region could be split. */
async function splitEach(
  calls: AdminCalls,
  regions: readonly Region[],
  row: Uint8Array | null,
): Promise<void> {
  const refusals: unknown[] = [];
  for (const { info } of regions) {
    await calls
      .procedure('SplitRegion', { region: info, ...(row === null ? {} : { row }) })
      .catch((error: unknown) => {
        if (!codeOf(error).startsWith('DoNotRetry')) throw error;
        refusals.push(error);
      });
  }
  if (refusals.length > 0 && refusals.length === regions.length) throw refusals[0];
}
