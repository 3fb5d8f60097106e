/**
 * One attempt of a transaction on Apache HBase: its reads, kept as conditions for the commit, and
 * its writes, which later reads see. A condition compares values, not versions. It can require that
 * a named column is absent, or that a row has no further columns, but not that a row is absent.
 */
import { newestOf } from '../../front/index.ts';
import type { TransactionBackend } from '../../front/index.ts';
import { LATEST, NO_BYTES, equalBytes, joinHalves, toStringBinary } from '../../cell/index.ts';
import { ALL_TIME, DoNotRetryIOException, READ_DEFAULT } from '../../model/index.ts';
import type {
  Cell,
  FamilyReadSpec,
  FilterSpec,
  PortableRegion,
  ReadSpec,
  Result,
} from '../../model/index.ts';
import {
  MUTATE_INCREMENT,
  afterOwnWrites,
  checkRow,
  isReplacement,
  isVoid,
  selects,
  withoutScope,
} from '../../mutation/index.ts';
import type {
  ByteMutation,
  CallerMutation,
  CellColumn,
  Replacement,
} from '../../mutation/index.ts';
import { encodeCondition, joinResults, resultOfCell } from '../../wire/client/index.ts';
import type { ConditionTest } from '../../wire/client/index.ts';
import { latin1 } from '../../wire/index.ts';
import { notOnHBase } from '../errors.ts';
import { compareCells } from '../scanner.ts';
import { checkWrite } from './actions.ts';
import { cellsOf, keyValueOf, mutationOfCells, stamped } from './cells.ts';
import { allOf, anyOf, compare, isAbsent } from './conditions.ts';
import { readBack, surveyReplace } from './replace.ts';
import type { RowAccess, SurveyedReplace } from './replace.ts';

type Families = readonly FamilyReadSpec[] | null;

interface Read {
  readonly families: Families;
  readonly cells: readonly Cell[];
  /** The work has not seen the cells, so its writes do not depend on an empty row. */
  readonly isOfReplace?: true;
}

interface RowState {
  readonly row: Uint8Array;
  readonly reads: Read[];
  writes: ByteMutation[];
}

export class TransactAttempt implements TransactionBackend {
  readonly name: string;
  readonly keepsOrder: boolean = false;
  readonly #access: RowAccess;
  readonly #region: PortableRegion;
  readonly #replaces: { replacement: Replacement; plan: SurveyedReplace }[] = [];
  readonly #rows = new Map<string, RowState>();
  readCount = 0;

  constructor(access: RowAccess, region: PortableRegion) {
    this.name = region.table;
    this.#access = access;
    this.#region = region;
  }

  /** The rows that were read or written. */
  get rows(): Uint8Array[] {
    return [...this.#rows.values()].map(({ row }) => row);
  }

  get rowsRead(): Uint8Array[] {
    return [...this.#rows.values()].filter(({ reads }) => reads.length > 0).map(({ row }) => row);
  }

  #state(row: Uint8Array): RowState {
    checkRow(row, this, this.#region, 'transact');
    const state = this.#rows.get(latin1(row)) ?? { row, reads: [], writes: [] };
    this.#rows.set(latin1(row), state);
    return state;
  }

  async get(row: Uint8Array, spec: ReadSpec): Promise<Result | null> {
    const state = this.#state(row);
    const { families } = spec;
    for (const [name, value] of Object.entries(READ_DEFAULT).reverse()) {
      if (name === 'families' || spec[name as keyof ReadSpec] === value) continue;
      throw notOnHBase(
        `The option ${name} in a transaction`,
        'its commit can check newest versions only',
      );
    }
    const stored = await this.#access.get(row, spec);
    // Parsed from a copy: the result's bytes belong to the caller.
    const cells = stored === null ? [] : joinResults([stored], false).cells;
    state.reads.push({ families, cells });
    this.readCount++;
    if (state.writes.length === 0) return stored;
    const visible = this.#overlay(state, cells).filter((cell) => selects(families, cell));
    if (visible.length === 0) return null;
    return joinResults(
      visible.map((cell) => resultOfCell(keyValueOf(cell))),
      false,
    );
  }

  /** Returns the newest version of each column under the row's buffered writes. */
  #overlay(state: RowState, stored: readonly Cell[]): Cell[] {
    const nowTs = this.#leastTimestamp(state) ?? BigInt(this.#access.env.clock.nowMs());
    const stamp = (ts: bigint): bigint => (ts === LATEST ? nowTs : ts);
    const own = state.writes.flatMap(cellsOf).map((cell) => ({ ...cell, ts: stamp(cell.ts) }));
    if (own.some(({ type }) => type === 'Delete' || type === 'DeleteFamilyVersion')) {
      throw notOnHBase(
        'Reading a row after deleting single versions of it in a transaction',
        'read it first',
      );
    }
    const rowDeletes = state.writes
      .filter(({ from, to }) => from === to)
      .map(({ timestampHigh, timestampLow }) => stamp(joinHalves(timestampHigh, timestampLow)));
    const isHidden = (cell: Cell): boolean =>
      rowDeletes.some((ts) => cell.ts <= ts) ||
      own.some(
        (marker) =>
          marker.type !== 'Put' &&
          cell.ts <= marker.ts &&
          (marker.type === 'DeleteFamily'
            ? marker.family === cell.family
            : isSameColumn(marker, cell)),
      );
    // The sort is stable: among equal keys the latest write comes first.
    return [...own.toReversed(), ...stored]
      .filter((cell) => cell.type === 'Put' && !isHidden(cell))
      .sort(compareCells)
      .filter((cell, i, cells) => i === 0 || !isSameColumn(cells[i - 1]!, cell));
  }

  /** A cell that was read may be ahead of the clock, as a hot counter is, and would hide a write. */
  #leastTimestamp({ reads }: RowState): bigint | null {
    let newest = 0n;
    for (const { cells } of reads) for (const { ts } of cells) if (ts > newest) newest = ts;
    return newest > BigInt(this.#access.env.clock.nowMs()) ? newest : null;
  }

  scan(): Promise<never> {
    const remedy = 'its commit cannot check a range of rows. Keep the keys in a row, and get them';
    return Promise.reject(notOnHBase('A scan in a transaction', remedy));
  }

  checkWrite(mutation: CallerMutation): void {
    checkRow(mutation.row, this, this.#region, 'transact');
    checkWrite(mutation);
  }

  write(mutation: CallerMutation): void {
    this.#state(mutation.row).writes.push(mutation);
  }

  async replace(given: Replacement): Promise<void> {
    const state = this.#state(given.row);
    const replacement = afterOwnWrites(given, state.writes);
    const { scope } = replacement;
    const plan = await surveyReplace(this.#access, replacement);
    const { stored, deletion } = plan;
    this.#replaces.push({ replacement, plan });
    state.reads.push({ families: scope.families, cells: stored, isOfReplace: true });
    this.readCount++;
    const earlier = state.writes.map((write) => withoutScope(write, scope));
    const writes = [...earlier, ...(deletion === null ? [] : [deletion]), replacement];
    state.writes = writes.filter((write) => !isVoid(write));
  }

  /** Puts the new cells of an increment or append. They keep the old cells' TTL. */
  async change(mutation: CallerMutation): Promise<Uint8Array[]> {
    const { type, row, timeRange, durability, ttlMs } = mutation;
    const deltas = cellsOf(mutation);
    const columns = deltas.map(({ family, qualifier }) => [family, qualifier] as const);
    const stored = (await this.get(row, newestOf(columns, timeRange)))?.cells ?? [];
    const cells = deltas.map((delta) => {
      const old = stored.find((cell) => isSameColumn(cell, delta));
      const value =
        type === MUTATE_INCREMENT
          ? add(old?.value ?? null, delta.value)
          : Buffer.concat([old?.value ?? NO_BYTES, delta.value]);
      const tags = delta.tags.length > 0 ? delta.tags : (old?.tags ?? NO_BYTES);
      // As in HBase, the server stamps the new cell whatever the caller's timestamp.
      return { ...delta, ts: LATEST, value, tags };
    });
    this.#state(row).writes.push({ ...mutationOfCells(cells, durability), ttlMs });
    return cells.map(({ value }) => value);
  }

  /** Returns the mutations to commit. `durability`, unless 0, replaces their own. */
  writes(durability: number): ByteMutation[] {
    return [...this.#rows.values()].flatMap((state) => {
      const leastTs = this.#leastTimestamp(state);
      return state.writes.map((write) => ({
        ...(leastTs === null || isReplacement(write) ? write : stamped(write, leastTs)),
        durability: durability || write.durability,
      }));
    });
  }

  /** Returns Condition messages that hold while everything that was read is unchanged. */
  conditions(isWriting: boolean): Uint8Array[] {
    const ofReads = [...this.#rows.values()].flatMap((state) =>
      state.reads
        .flatMap((read) => testsOf(read, state, isWriting && read.isOfReplace !== true))
        .map((test) => encodeCondition(state.row, test, ALL_TIME)),
    );
    // A replace also depends on timestamps, because its delete has one.
    return [...ofReads, ...this.#replaces.flatMap(({ plan }) => plan.condition ?? [])];
  }

  /** Called after the commit. Throws as `readBack` does. */
  async checkReplaces(): Promise<void> {
    for (const { replacement, plan } of this.#replaces) {
      if (!plan.isRecent || isVoid(replacement)) continue;
      await readBack(this.#access, replacement, plan, this.#state(replacement.row).writes);
    }
  }
}

function testsOf({ families, cells }: Read, state: RowState, isWriting: boolean): ConditionTest[] {
  const tests = cells.map(isUnchanged);
  const named = (families ?? []).flatMap(({ family, qualifiers }) =>
    (qualifiers ?? []).map((qualifier) => ({ family, qualifier })),
  );
  const absent = named.filter((column) => !cells.some((cell) => isSameColumn(cell, column)));
  const whole = families?.filter(({ qualifiers }) => qualifiers === null) ?? null;
  if (whole?.length === 0) return [...tests, ...absent.map(isAbsent)];
  if (cells.length > 0) return [...tests, ...absent.map(isAbsent), hasNoOtherColumns(whole, cells)];
  // An insert into a row that was found empty conflicts with other inserts of its columns.
  const inserted = state.writes
    .flatMap(cellsOf)
    .filter((cell) => cell.type === 'Put' && selects(whole, cell));
  if (inserted.length > 0 || !isWriting) return [...absent, ...inserted].map(isAbsent);
  throw notOnHBase(
    `A transaction that depends on row '${toStringBinary(state.row)}' being empty`,
    'its commit can check the absence of named columns only. Read the row with the option columns',
  );
}

function isUnchanged({ family, qualifier, value }: Cell): ConditionTest {
  if (value.length > 0) return { type: 'comparison', family, qualifier, operator: 'EQUAL', value };
  // A comparison with an empty value would also hold for an absent column.
  const comparator = { type: 'BinaryComparator', value } as const;
  return { type: 'ColumnValueFilter', family, qualifier, operator: 'EQUAL', comparator };
}

/** SkipFilter drops the whole row if one cell is in a family that was read and is not in `cells`. */
function hasNoOtherColumns(whole: Families, cells: readonly Cell[]): FilterSpec {
  const filters = cells.map(({ family, qualifier }) =>
    allOf([
      compare('FamilyFilter', 'EQUAL', family),
      compare('QualifierFilter', 'EQUAL', qualifier),
    ]),
  );
  if (whole !== null)
    filters.push(allOf(whole.map(({ family }) => compare('FamilyFilter', 'NOT_EQUAL', family))));
  return { type: 'SkipFilter', filter: anyOf(filters) };
}

function add(old: Uint8Array | null, amount: Uint8Array): Uint8Array {
  if (old !== null && old.length !== 8) {
    throw new DoNotRetryIOException(`Field is not a long, it's ${old.length} bytes wide`);
  }
  const sum = Buffer.alloc(8);
  sum.writeBigInt64BE(BigInt.asIntN(64, (old === null ? 0n : int64(old)) + int64(amount)));
  return sum;
}

const isSameColumn = (a: CellColumn, b: CellColumn): boolean =>
  a.family === b.family && equalBytes(a.qualifier, b.qualifier);
const int64 = (bytes: Uint8Array): bigint => Buffer.from(bytes).readBigInt64BE();
