/** Compares two states cell by cell: a table at two points in time, or two stores. */
import { EmbeddedConnection } from '../../../core/engine/index.ts';
import {
  PACKED_CELL_HEADER,
  TYPES_ATTRIBUTE,
  isHiddenTable,
  readIndexes,
  recordFamiliesOf,
  refuseOptions,
  storedIndex,
  withIndexMember,
} from '../../../base/model/index.ts';
import type {
  AsOf,
  Cell,
  Connection,
  Result,
  ScanOptions,
  Scanner,
  TableDescription,
} from '../../../base/model/index.ts';
import { compareKeyValues, compareRanges } from '../../../base/cell/index.ts';
import { PackedCell } from '../../../storage/region/index.ts';
import { scanFor } from '../../common/index.ts';
import type { Work } from '../../common/index.ts';

/** How a cell or table of the second side differs from the first. */
type DifferenceKind = 'added' | 'removed' | 'changed';

/** A cell that only one side has, or whose value or tags differ. */
export interface Difference {
  readonly table: string;
  readonly kind: DifferenceKind;
  /** `before` is null for an added cell, and `after` for a removed one. */
  readonly before: Cell | null;
  readonly after: Cell | null;
}

/** A table that only one side has, or whose descriptor differs. */
export interface TableDifference {
  readonly table: string;
  readonly kind: DifferenceKind;
}

/** One side of a comparison: cells in HBase's order. */
class Side {
  readonly #scanner: Scanner;
  readonly #work: Work | null;
  readonly #view = new PackedCell();
  #results: readonly Result[] = [];
  #resultAt = 0;
  /** The current cell's index in its result, and the next one's offset in that result's bytes. */
  #cellAt = 0;
  #nextAt = 0;
  #packed: Uint8Array = new Uint8Array(0);
  #cells: readonly Cell[] | null = null;

  constructor(scanner: Scanner, work: Work | null) {
    this.#scanner = scanner;
    this.#work = work;
  }

  /** Moves to the next cell and returns it; null at the end. */
  async next(): Promise<PackedCell | null> {
    this.#cellAt++;
    while (this.#nextAt >= this.#packed.length) {
      if (++this.#resultAt >= this.#results.length) {
        this.#results = await this.#scanner.nextBatch();
        this.#resultAt = 0;
        if (this.#results.length === 0) return null;
        await this.#tell();
      }
      this.#packed = this.#results[this.#resultAt]!.packed;
      this.#nextAt = this.#cellAt = 0;
      this.#cells = null;
    }
    this.#view.set(this.#packed, this.#nextAt);
    this.#nextAt += PACKED_CELL_HEADER + this.#view.length;
    return this.#view;
  }

  async #tell(): Promise<void> {
    if (this.#work === null) return;
    this.#work.rows += this.#results.length;
    await this.#work.step(this.#results.reduce((sum, { packed }) => sum + packed.length, 0));
  }

  /** The cell, decoded. */
  get cell(): Cell {
    return (this.#cells ??= this.#results[this.#resultAt]!.cells)[this.#cellAt]!;
  }
}

function sameContent(a: PackedCell, b: PackedCell): boolean {
  return (
    compareRanges(a.block, a.valueAt, a.valueLength, b.block, b.valueAt, b.valueLength) === 0 &&
    compareRanges(a.block, a.tagsAt, a.tagsLength, b.block, b.tagsAt, b.tagsLength) === 0
  );
}

/** The differences of two scans, in the order of the cells. Closes both. */
async function* diffScans(
  table: string,
  before: Scanner,
  after: Scanner,
  work: Work | null,
): AsyncGenerator<Difference> {
  const old = new Side(before, work);
  const now = new Side(after, work);
  work?.begin(table);
  try {
    let a = await old.next();
    let b = await now.next();
    while (a !== null || b !== null) {
      const order =
        a === null ? 1 : b === null ? -1 : compareKeyValues(a.block, a.at, b.block, b.at);
      if (order < 0) yield { table, kind: 'removed', before: old.cell, after: null };
      else if (order > 0) yield { table, kind: 'added', before: null, after: now.cell };
      else if (!sameContent(a!, b!)) {
        yield { table, kind: 'changed', before: old.cell, after: now.cell };
      }
      if (order <= 0) a = await old.next();
      if (order >= 0) b = await now.next();
    }
  } finally {
    await before.close();
    await after.close();
  }
}

/** The options of {@link diffMoments} and {@link diffStores}. */
export interface DiffOptions {
  /**
   * Also compares delete markers and the cells that they hide. Default: false for `diffMoments`,
   * and true for `diffStores`.
   */
  readonly raw?: boolean;
  /** The maximum number of versions of each column. Default: all that are kept. */
  readonly versions?: number;
  /** Limits the comparison to the rows and columns of this scan. */
  readonly scan?: ScanOptions;
  /** @internal Counts the rows and bytes of both sides, and can cancel the comparison. */
  readonly work?: Work;
}

const OPTION_NAMES: readonly (keyof DiffOptions)[] = ['raw', 'versions', 'scan', 'work'];

const VERSIONS_ALL = 0x7fffffff;

const scanOf = ({ raw = false, versions = VERSIONS_ALL, scan }: DiffOptions): ScanOptions => ({
  ...scan,
  versions,
  cacheBlocks: false,
  ...(raw ? { raw } : {}),
});

/**
 * Yields the cells of a table that differ between two points in time. Throws as a scan does, and
 * SnapshotTooOld if the history of either is no longer kept.
 */
export function diffMoments(
  store: Connection,
  table: string,
  from: AsOf,
  to: AsOf,
  options: DiffOptions = {},
): AsyncGenerator<Difference> {
  refuseOptions('diffMoments', options, OPTION_NAMES);
  const { work = null } = options;
  const scanAsOf = (asOf: AsOf): Scanner => {
    const scan = { ...scanOf(options), asOf };
    const at = store.table(table);
    return work === null ? at.scan(scan) : scanFor(work, at, scan);
  };
  return diffScans(table, scanAsOf(from), scanAsOf(to), work);
}

/** The longest time for which an abandoned comparison pins the history. */
const LEASE_MS: number = 24 * 60 * 60 * 1000;

/** A store at one moment. */
interface StoreMoment extends AsyncDisposable {
  readonly tables: readonly string[];
  describe(table: string): Promise<TableDescription>;
  scan(table: string, options: ScanOptions): Scanner;
}

async function momentOf(store: Connection): Promise<StoreMoment> {
  // A store that takes no writes cannot change, and cannot give the TSO for a pin.
  if (!(store instanceof EmbeddedConnection) || store.engine.queue.admission.stopped !== null) {
    return {
      tables: await store.admin.listTables(),
      describe: (table) => store.admin.describeTable(table),
      scan: (table, options) => store.table(table).scan(options),
      [Symbol.asyncDispose]: () => Promise.resolve(),
    };
  }
  const { past } = store.engine;
  const pinned = await store.snapshot({ owner: 'a comparison', leaseMs: LEASE_MS });
  return {
    tables: past.namesAt(pinned.tso).filter((name) => !isHiddenTable(name)),
    describe: async (table) => past.describeAt(table, pinned.tso),
    scan: (table, options) => pinned.table(table).scan(options),
    [Symbol.asyncDispose]: () => pinned.release(),
  };
}

/**
 * Yields the differences between two stores: tables and schemas first, then cells, by default
 * including markers.
 */
export async function* diffStores(
  before: Connection,
  after: Connection,
  options: DiffOptions = {},
): AsyncGenerator<Difference | TableDifference> {
  refuseOptions('diffStores', options, OPTION_NAMES);
  await using old = await momentOf(before);
  await using now = await momentOf(after);
  for (const table of old.tables) if (!now.tables.includes(table)) yield { table, kind: 'removed' };
  for (const table of now.tables) if (!old.tables.includes(table)) yield { table, kind: 'added' };
  const scan = scanOf({ raw: true, ...options });
  for (const table of old.tables.filter((name) => now.tables.includes(name))) {
    const descriptions = [await old.describe(table), await now.describe(table)].map(
      descriptionText,
    );
    if (descriptions[0] !== descriptions[1]) yield { table, kind: 'changed' };
    yield* diffScans(table, old.scan(table, scan), now.scan(table, scan), options.work ?? null);
  }
}

/** Each build of an index gives it a random id and family, so a copy has other ones than its source. */
function descriptionText(table: TableDescription): string {
  const attributes = { ...table.attributes };
  const indexes = readIndexes(table).map((one) => [one.name, storedIndex(one, one.state)] as const);
  if (indexes.length > 0) {
    attributes[TYPES_ATTRIBUTE] = withIndexMember(
      attributes[TYPES_ATTRIBUTE]!,
      Object.fromEntries(indexes.sort()),
    );
  }
  const sorted = (members: Readonly<Record<string, string>>): [string, string][] =>
    Object.entries(members).sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify([
    sorted(attributes),
    sorted(table.configuration),
    recordFamiliesOf(table).map((family) => [
      family.name,
      sorted(family.attributes),
      sorted(family.configuration),
    ]),
  ]);
}
