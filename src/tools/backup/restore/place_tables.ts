/** Adds built tables to the store, all in one commit. */
import { ROW_LEAD_MS_MAX, lastRowMs, recordCopies } from '../../../core/engine/index.ts';
import type { BackupHost, TableIds, TableState, TableToPlace } from '../../../core/engine/index.ts';
import type {
  Edit,
  FileRecord,
  RegionRecord,
  TableRecord,
} from '../../../storage/manifest/index.ts';
import {
  TableExistsException,
  TsoNotCalibrated,
  canonicalTableName,
  familySettings,
  parseTableName,
} from '../../../base/model/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import type { Control } from '../../../storage/wal/index.ts';
import type { BuiltFile, BuiltTable, TableBuilder } from './built_table.ts';
import type { NewNamespaces } from './new_namespaces.ts';
import { BackupException } from '../../common/errors.ts';

export interface PlaceOptions {
  /** Replaces tables of the same name. */
  readonly overwrite: boolean;
  /** Cells get the commit's write number instead of their own. */
  readonly restamp: boolean;
  readonly namespaces: NewNamespaces;
  readonly control: Control;
  /** Ids that were already taken for the tables. */
  readonly ids?: ReadonlyMap<BuiltTable, TableIds>;
  /** The new names of renamed tables, by their names in the backup. */
  readonly rename?: Readonly<Record<string, string>>;
  /** Further edits for the same commit. */
  readonly further?: readonly Edit[];
}

/**
 * Places the tables and returns the commit's TSO. Throws TableExistsException. Throws
 * BackupException if the cells' write numbers are too far ahead of the clock or, with `restamp`, if
 * a family has NEW_VERSION_BEHAVIOR, which needs them.
 */
export async function placeTables(builder: TableBuilder, options: PlaceOptions): Promise<bigint> {
  const { engine, tables } = builder;
  for (const table of tables) replacedBy(engine, table, options);
  const facts = tables.flatMap(({ files }) => files.map((file) => file.facts));
  const rowsMs = facts.reduce((last, one) => Math.max(last, lastRowMs(one)), 0);
  const newest = facts
    .map(({ stamp, maxWriteNumber }) => stamp?.writeNumber ?? maxWriteNumber)
    .reduce((a, b) => (a > b ? a : b), builder.rewrittenTso);
  if (options.restamp) await restamp(tables);
  else raiseOracle(engine, newest, 'the newest cell was written');
  // With `restamp`, the cells may come from a clock that was far ahead.
  const { oracle } = engine;
  oracle.follow();
  await oracle.reach(Math.min(rowsMs, oracle.physicalMs + ROW_LEAD_MS_MAX) + 1);
  await builder.sync();
  for (const { schema } of tables)
    await options.namespaces.ensure(parseTableName(schema.name).namespace);
  let placedTso = 0n;
  await engine.schema.inOrder(async () => {
    const places = tables.map((table): TableToPlace => ({
      schema: table.schema,
      startKeys: table.startKeys,
      enabled: table.enabled,
      lacksMarkers: table.lacksMarkers,
      replaces: replacedBy(engine, table, options),
      ...(options.ids && { ids: options.ids.get(table)! }),
      files: (record, regions, tso) => {
        placedTso = tso;
        const records = table.files.map((file) =>
          recordOf(engine, file, record, regions, tso, options),
        );
        return [...records, ...engine.archive.copiesOf(records)];
      },
    }));
    const descents = Object.entries(options.rename ?? {}).map(
      ([from, to]) => [canonicalTableName(to), canonicalTableName(from)] as const,
    );
    const further = [...(options.further ?? []), ...recordCopies(engine.manifest, descents)];
    await engine.schema.placeTables(options.control, places, further);
    builder.placed();
  });
  return placedTso;
}

function replacedBy(
  { catalog }: BackupHost,
  { schema }: BuiltTable,
  { overwrite }: PlaceOptions,
): TableState | null {
  const found = catalog.find(schema.name) ?? null;
  if (found === null || overwrite) return found;
  throw new TableExistsException(
    `Table ${schema.name} exists already: restore it with --rename OLD=NEW, or with --overwrite`,
  );
}

function recordOf(
  engine: BackupHost,
  file: BuiltFile,
  record: TableRecord,
  regions: readonly RegionRecord[],
  tso: bigint,
  options: PlaceOptions,
): FileRecord {
  const familyId = record.schemas[0]!.familyIds[file.family]!;
  const stamped = options.restamp
    ? { stamp: { writeNumber: tso, timestamp: null }, minWriteNumber: tso, maxWriteNumber: tso }
    : {};
  return {
    ...file.facts,
    ...stamped,
    id: engine.manifest.takeId('file'),
    tableId: record.id,
    regionId: regions[file.region]!.id,
    familyId,
    addedTso: tso,
  };
}

async function restamp(tables: readonly BuiltTable[]): Promise<void> {
  for (const table of tables) {
    const family = table.schema.families.find((known) => familySettings(known).newVersionBehavior);
    if (family !== undefined) {
      throw new BackupException(
        `table ${table.schema.name}: family ${family.name} has NEW_VERSION_BEHAVIOR, whose cells need the write numbers they had`,
      );
    }
    await table.mergeFiles();
  }
}

/** Raises the oracle above `newest`, so new commits follow restored ones. `what` is for errors. */
export function raiseOracle({ oracle, env }: BackupHost, newest: bigint, what: string): void {
  if (newest <= oracle.cursor()) return;
  const aheadMs = physicalMsOf(newest) - env.clock.nowMs();
  if (aheadMs > oracle.knobs.tso_clock_backward_startup_threshold_ms) {
    throw new BackupException(
      `${what} at ${new Date(physicalMsOf(newest)).toISOString()}, ${aheadMs} ms ahead of the clock: set the clock, or restore with restamp, which gives the cells write numbers of now, and without transactions`,
    );
  }
  const refusal = oracle.refusal();
  if (refusal instanceof TsoNotCalibrated) throw refusal;
  oracle.raiseAbove(newest);
}
