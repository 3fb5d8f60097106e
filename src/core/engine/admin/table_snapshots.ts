/**
 * Snapshots of tables, and tables made of them.
 *
 * A snapshot has its own manifest records for the physical files of the tables at one TSO. The
 * memstores are frozen atomically and flushed, and the commit that installs the flushed files also
 * records the snapshot. A physical file stays in place while any record names it, so compactions,
 * splits and drops can ignore snapshots. A clone is a table with a new id and records of the same
 * files. Its cells keep their write numbers.
 */
import type { Env } from '../../../io/index.ts';
import { markClones, put, remove, sizesByPath } from '../../../storage/manifest/index.ts';
import type {
  DataLayout,
  Edit,
  FileRecord,
  RegionRecord,
  SnapshotRecord,
  SnapshotTable,
  TableRecord,
} from '../../../storage/manifest/index.ts';
import {
  IllegalArgumentException,
  SnapshotDoesNotExistException,
  SnapshotExistsException,
  TableNotDisabledException,
  canonicalTableName,
  isHiddenTable,
  checkSnapshotName,
  snapshotAttributes,
} from '../../../base/model/index.ts';
import type {
  SnapshotDescription,
  TableSchema,
  TableSnapshotOptions,
} from '../../../base/model/index.ts';
import { takeCheckpoint } from './checkpoint.ts';
import type { Capture, CaptureDependencies } from './checkpoint.ts';
import { recordCopies } from './lineage.ts';
import type { LogArchive } from '../install/log_archive.ts';
import type { Catalog } from '../state/catalog.ts';
import type { SchemaChanges, TableToPlace } from './schema_changes.ts';
import { withReserve } from '../state/reserve.ts';
import type { TableState } from '../state/table_state.ts';
import type { CommitQueue } from '../commit/commit_queue.ts';

interface TableSnapshotsDependencies extends CaptureDependencies {
  readonly catalog: Catalog;
  readonly schema: SchemaChanges;
  readonly queue: Pick<CommitQueue, 'rowTimes'>;
  readonly env: Env;
  readonly layout: DataLayout;
  readonly archive: LogArchive;
}

type Attributes = TableSchema['attributes'];

export class TableSnapshots {
  /** The snapshots that hold a test's fixture. Like fixtures, this lasts only as long as the process. */
  readonly ofFixtures: Set<string> = new Set();
  readonly #deps: TableSnapshotsDependencies;

  constructor(deps: TableSnapshotsDependencies) {
    this.#deps = deps;
  }

  async create(
    name: string,
    tables: string | readonly string[],
    options: TableSnapshotOptions = {},
  ): Promise<void> {
    checkSnapshotName(name);
    const attributes = snapshotAttributes(name, options);
    const names = [...new Set([tables].flat().map(canonicalTableName))];
    if (names.length === 0) throw new IllegalArgumentException(`snapshot ${name} names no table`);
    await this.#deps.schema.inOrder(() => this.#create(name, names, attributes));
  }

  async #create(name: string, names: readonly string[], attributes: Attributes): Promise<void> {
    const { manifest, catalog } = this.#deps;
    const checkFree = (): void => {
      if (manifest.get('snapshot', name) === undefined) return;
      throw new SnapshotExistsException(`Snapshot '${name}' already exists`);
    };
    checkFree();
    const tables = names.map((table) => catalog.get(table));
    const control = { kind: 'snapshot', snapshot: name } as const;
    const capture = await takeCheckpoint(this.#deps, control, tables, (taken) => {
      checkFree(); // A pin may have taken the name meanwhile.
      return this.#buildEdits(name, taken, attributes);
    });
    await capture.release();
    // Row timestamps may run ahead of the clock, and are tracked by table id. A clone or a restored
    // table has a new id, so wait until the clock has passed them.
    await this.#deps.queue.rowTimes.pass();
  }

  /** Returns the edits that record a checkpoint's store files as a snapshot. */
  #buildEdits(name: string, { tso, tables }: Capture, attributes: Attributes): Edit[] {
    const { manifest, env } = this.#deps;
    const named: FileRecord[] = [];
    const kept = tables.map((table): SnapshotTable => {
      const id = manifest.takeId('table');
      const regions = table.regions.map((region) => {
        const regionId = manifest.takeId('region');
        for (const { record: file, isHistory } of table.files) {
          if (file.regionId !== region.id || isHistory) continue;
          named.push({ ...file, id: manifest.takeId('file'), tableId: id, regionId });
        }
        return { id: regionId, startKey: region.startKey, endKey: region.endKey };
      });
      return { id, familyIds: table.record.schemas.at(-1)!.familyIds, regions };
    });
    const record: SnapshotRecord = {
      name,
      tso,
      createdMs: env.clock.nowMs(),
      kind: 'table',
      owner: '',
      expiresMs: null,
      tableIds: tables.map((table) => table.record.id),
      fileIds: named.map(({ id }) => id),
      schemas: tables.map((table) => {
        const { schema } = table.record.schemas.at(-1)!;
        return { ...schema, attributes: { ...schema.attributes, ...attributes } };
      }),
      tables: kept,
    };
    return [put('snapshot', record), ...named.map((file) => put('file', file))];
  }

  list(matches: (name: string) => boolean): SnapshotDescription[] {
    return [...this.#deps.manifest.all('snapshot')]
      .filter(({ kind, name }) => kind === 'table' && matches(name))
      .map((record) => {
        const files = this.#filesOf(record);
        const sizes = sizesByPath(files);
        return {
          name: record.name,
          tso: record.tso,
          createdMs: record.createdMs,
          tables: record.schemas.map((schema) => schema.name),
          files: sizes.size,
          sizeBytes: [...sizes.values()].reduce((sum, size) => sum + size, 0),
          ...(this.ofFixtures.has(record.name) && { isFixture: true as const }),
        };
      })
      .sort((a, b) => Buffer.compare(Buffer.from(a.name), Buffer.from(b.name)));
  }

  delete(name: string): Promise<void> {
    const { manifest, files, schema } = this.#deps;
    return schema.inOrder(async () => {
      const record = this.#get(name);
      const release = files.hold(this.#filesOf(record).map(({ path }) => path));
      try {
        const edits: Edit[] = record.fileIds.map((id) => remove('file', id));
        const { env, layout } = this.#deps;
        await withReserve(env.fs, layout, () =>
          manifest.commit([remove('snapshot', name), ...edits]),
        );
        this.ofFixtures.delete(name);
      } finally {
        await release();
      }
    });
  }

  /** Throws SnapshotDoesNotExistException. */
  #get(name: string): SnapshotRecord {
    const record = this.#deps.manifest.get('snapshot', name);
    if (record?.kind !== 'table') {
      throw new SnapshotDoesNotExistException(`Snapshot '${name}' does not exist`);
    }
    return record;
  }

  #filesOf(record: SnapshotRecord): FileRecord[] {
    return record.fileIds.flatMap((id) => {
      const file = this.#deps.manifest.get('file', id);
      return file === undefined ? [] : [file];
    });
  }

  clone(name: string, target: string | Readonly<Record<string, string>>): Promise<void> {
    const { schema } = this.#deps;
    return schema.inOrder(async () => {
      const record = this.#get(name);
      const names = cloneNames(record, target);
      const places = record.schemas.map((described, i) =>
        this.#planTable(record, i, { ...described, name: names[i]! }, null, true),
      );
      const edges = record.schemas.map((source, i) => [names[i]!, source.name] as const);
      const lineage = recordCopies(this.#deps.manifest, edges);
      await schema.placeTables({ kind: 'cloneSnapshot', snapshot: name }, places, lineage);
      await this.#markClones();
    });
  }

  restore(name: string): Promise<void> {
    const { schema, catalog } = this.#deps;
    return schema.inOrder(async () => {
      const record = this.#get(name);
      const places = record.schemas.map((described, i) => {
        const current = catalog.find(described.name) ?? null;
        if (current?.enabled === true) {
          throw new TableNotDisabledException(
            `Table ${current.name} should be disabled before restore`,
          );
        }
        return this.#planTable(record, i, described, current, current === null);
      });
      await schema.placeTables({ kind: 'restoreSnapshot', snapshot: name }, places);
      await this.#markClones();
    });
  }

  #markClones(): Promise<void> {
    const { env, layout, manifest } = this.#deps;
    return markClones(env.fs, layout, manifest);
  }

  #planTable(
    record: SnapshotRecord,
    index: number,
    schema: TableSchema,
    replaces: TableState | null,
    enabled: boolean,
  ): TableToPlace {
    const kept = record.tables[index]!;
    return {
      schema,
      startKeys: kept.regions.map(({ startKey }) => startKey),
      enabled,
      replaces,
      files: (table, regions, tso) => {
        const records = this.#recordsFor(kept, table, regions, tso);
        return [...records, ...this.#deps.archive.copiesOf(records)];
      },
    };
  }

  /** Returns records of the snapshot's files for a new table with the same region bounds. */
  #recordsFor(
    kept: SnapshotTable,
    table: TableRecord,
    regions: readonly RegionRecord[],
    tso: bigint,
  ): FileRecord[] {
    const { manifest } = this.#deps;
    const newIds = table.schemas[0]!.familyIds;
    const familyIds = new Map(
      Object.entries(kept.familyIds).map(([family, id]) => [id, newIds[family]!]),
    );
    return kept.regions.flatMap(({ id }, i) =>
      [...manifest.filesOf(id)].map((file) => ({
        ...file,
        id: manifest.takeId('file'),
        tableId: table.id,
        regionId: regions[i]!.id,
        familyId: familyIds.get(file.familyId)!,
        // All WAL records of the new table are newer than these files.
        maxFlushedTso: null,
        addedTso: tso,
      })),
    );
  }
}

/** The new tables' names, in the order of the snapshot's. Throws IllegalArgumentException. */
function cloneNames(
  record: SnapshotRecord,
  target: string | Readonly<Record<string, string>>,
): string[] {
  const sources = record.schemas.map((schema) => schema.name);
  const named =
    typeof target === 'string'
      ? new Map(sources.length === 1 ? [[sources[0]!, target]] : [])
      : new Map(Object.entries(target).map(([from, to]) => [canonicalTableName(from), to]));
  const names = sources.map((source) => {
    const name = named.get(source);
    if (name === undefined) {
      throw new IllegalArgumentException(
        `snapshot ${record.name} is of tables ${sources.join(', ')}: give a name for the clone of ${source}`,
      );
    }
    const canonical = canonicalTableName(name);
    if (!isHiddenTable(canonical)) return canonical;
    throw new IllegalArgumentException(
      `cannot clone to ${canonical}: the store reserves this name for its own table`,
    );
  });
  const [unknownName] = [...named.keys()].filter((name) => !sources.includes(name));
  if (unknownName !== undefined) {
    throw new IllegalArgumentException(`snapshot ${record.name} has no table ${unknownName}`);
  }
  if (new Set(names).size < names.length) {
    throw new IllegalArgumentException(`two clones of snapshot ${record.name} have one name`);
  }
  return names;
}
