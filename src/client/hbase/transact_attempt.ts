/**
 * One attempt of a transaction on Apache HBase: its reads, kept as conditions for the commit, and
 * its writes, which later reads see. A condition compares values, not versions. It can require that
 * a named column is absent, or that a row has no further columns, but not that a row is absent.
 */
import { newestOf } from '../../base/calls/index.ts';
import type { TransactionBackend } from '../../base/calls/index.ts';
import { LATEST, NO_BYTES } from '../../base/cell/index.ts';
import {
  ALL_TIME,
  DoNotRetryIOException,
  READ_DEFAULT,
  shownRecord,
  type KeyedTable,
} from '../../base/model/index.ts';
import type {
  Cell,
  FamilyReadSpec,
  FilterSpec,
  PortableRegion,
  ReadSpec,
  Result,
} from '../../base/model/index.ts';
import {
  MUTATE_INCREMENT,
  afterOwnWrites,
  checkRow,
  isVoid,
  selects,
  toReplacement,
  withoutScope,
} from '../../base/mutation/index.ts';
import type { ByteMutation, CallerMutation, Replacement } from '../../base/mutation/index.ts';
import { encodeCondition, joinResults, resultOfCell } from '../../protocol/hbase/client/index.ts';
import type { ConditionTest } from '../../protocol/hbase/client/index.ts';
import { latin1 } from '../../protocol/hbase/index.ts';
import { notOnHBase } from '../errors.ts';
import { checkWrite } from './actions.ts';
import { cellsOf, keyValueOf, mutationOfCells } from './cells.ts';
import { allOf, anyOf, compare, isAbsent } from './conditions.ts';
import { readBack, surveyReplace } from './replace.ts';
import type { RowAccess, SurveyedReplace } from './replace.ts';
import {
  aheadOf,
  erasureOf,
  foldDeletes,
  isSameColumn,
  overlay,
  putsIn,
  raiseAhead,
} from './row_writes.ts';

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
  /** The writes before their deletes became a replace. */
  unfolded?: readonly ByteMutation[];
}

export class TransactAttempt implements TransactionBackend {
  readonly name: string;
  readonly keepsOrder: boolean = false;
  readonly checksOnlyColumns: boolean = true;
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

  #state(row: Uint8Array): RowState {
    checkRow(row, this.#access.table, this.#region, 'transact');
    return this.#rows.getOrInsert(latin1(row), { row, reads: [], writes: [] });
  }

  nowMs(): number {
    return this.#access.env.clock.nowMs();
  }

  async get(row: Uint8Array, spec: ReadSpec): Promise<Result | null> {
    const state = this.#state(row);
    const { families } = spec;
    for (const [name, value] of Object.entries(READ_DEFAULT).reverse()) {
      if (name === 'families' || spec[name as keyof ReadSpec] === value) continue;
      throw notOnHBase(
        `The option ${name} in a transaction`,
        `its commit can check newest versions only (table ${this.name})`,
      );
    }
    const stored = await this.#access.get(row, spec);
    // Parsed from a copy: the result's bytes belong to the caller.
    const cells = stored === null ? [] : joinResults([stored], false).cells;
    state.reads.push({ families, cells });
    this.readCount++;
    if (state.writes.length === 0) return stored;
    const { writes, scope } = foldDeletes(state.writes);
    const kept = cells.filter((cell) => scope === null || !selects(scope.families, cell));
    const nowTs = BigInt(this.#access.env.clock.nowMs());
    const visible = overlay(this.#raiseAhead(state, writes, nowTs), kept, nowTs).filter((cell) =>
      selects(families, cell),
    );
    if (visible.length === 0) return null;
    return joinResults(
      visible.map((cell) => resultOfCell(keyValueOf(cell))),
      false,
    );
  }

  /** A cell that was read may be ahead of the clock, as a hot counter is, and would hide a write. */
  #raiseAhead({ reads }: RowState, writes: readonly ByteMutation[], nowTs: bigint): ByteMutation[] {
    const ahead = aheadOf(
      reads.flatMap(({ cells }) => cells),
      nowTs,
    );
    return writes.flatMap((write) => raiseAhead(write, ahead));
  }

  scan(): Promise<never> {
    const remedy = `its commit cannot check a range of rows. Keep the keys in a row, and get them (table ${this.name})`;
    return Promise.reject(notOnHBase('A scan in a transaction', remedy));
  }

  checkWrite(mutation: CallerMutation): void {
    checkRow(mutation.row, this.#access.table, this.#region, 'transact');
    checkWrite(mutation);
  }

  write(mutation: CallerMutation): void {
    this.#state(mutation.row).writes.push(...erasureOf(mutation), mutation);
  }

  async replace(given: Replacement): Promise<void> {
    const state = this.#state(given.row);
    const replacement = afterOwnWrites(given, state.writes);
    const deletion = await this.#survey(state, replacement);
    const earlier = state.writes.map((write) => withoutScope(write, replacement.scope));
    state.writes = [...earlier, ...deletion, replacement].filter((write) => !isVoid(write));
  }

  /** Reads the scope of a replace, and returns its delete, if it needs one. */
  async #survey(state: RowState, replacement: Replacement): Promise<ByteMutation[]> {
    const plan = await surveyReplace(this.#access, replacement);
    const { families } = replacement.scope;
    this.#replaces.push({ replacement, plan });
    state.reads.push({ families, cells: plan.stored, isOfReplace: true });
    this.readCount++;
    return plan.deletion === null ? [] : [plan.deletion];
  }

  /** Turns the deletes of a row into a replace, if one of them would hide a later put. */
  async #replaceDeletes(state: RowState): Promise<void> {
    const { writes, scope } = foldDeletes(state.writes);
    if (scope === null) return;
    const cells = putsIn(writes, scope);
    const durability = state.writes.reduce((most, one) => Math.max(most, one.durability), 0);
    const empty = toReplacement(state.row, {});
    const put = cells.length === 0 ? empty : mutationOfCells(cells);
    const deletion = await this.#survey(state, { ...empty, ...put, scope, durability });
    state.unfolded = state.writes;
    state.writes = [...deletion, ...writes];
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
    const put = { ...mutationOfCells(cells, durability), ttlMs };
    this.#state(row).writes.push(...erasureOf({ ...put, erases: mutation.erases === true }), put);
    return cells.map(({ value }) => value);
  }

  /** Returns the mutations to commit. `durability`, unless 0, replaces their own. Throws as `replace`. */
  async writes(durability: number): Promise<ByteMutation[]> {
    const states = [...this.#rows.values()];
    for (const state of states) await this.#replaceDeletes(state);
    const nowTs = BigInt(this.#access.env.clock.nowMs());
    return states
      .flatMap((state) => this.#raiseAhead(state, state.writes, nowTs))
      .map((write) => ({ ...write, durability: durability || write.durability }));
  }

  /** Returns Condition messages that hold while everything that was read is unchanged. */
  conditions(isWriting: boolean): Uint8Array[] {
    const ofReads = [...this.#rows.values()].flatMap((state) =>
      state.reads
        .flatMap((read) =>
          testsOf(this.#access.table, read, state, isWriting && read.isOfReplace !== true),
        )
        .map((test) => encodeCondition(state.row, test, ALL_TIME)),
    );
    // A replace also depends on timestamps, because its delete has one.
    return [...ofReads, ...this.#replaces.flatMap(({ plan }) => plan.condition ?? [])];
  }

  /** Called after the commit. Throws as `readBack` does. */
  async checkReplaces(): Promise<void> {
    for (const { replacement, plan } of this.#replaces) {
      const { writes } = this.#state(replacement.row);
      if (!plan.isRecent || putsIn(writes, replacement.scope).length === 0) continue;
      await readBack(this.#access, replacement, plan, writes);
    }
  }
}

function testsOf(
  table: KeyedTable,
  { families, cells }: Read,
  state: RowState,
  isWriting: boolean,
): ConditionTest[] {
  const tests = cells.map(isUnchanged);
  const named = (families ?? []).flatMap(({ family, qualifiers }) =>
    (qualifiers ?? []).map((qualifier) => ({ family, qualifier })),
  );
  const absent = named.filter((column) => !cells.some((cell) => isSameColumn(cell, column)));
  const whole = families?.filter(({ qualifiers }) => qualifiers === null) ?? null;
  if (whole?.length === 0) return [...tests, ...absent.map(isAbsent)];
  if (cells.length > 0) return [...tests, ...absent.map(isAbsent), hasNoOtherColumns(whole, cells)];
  // An insert into a row that was found empty conflicts with other inserts of its columns.
  const inserted = (state.unfolded ?? state.writes)
    .flatMap(cellsOf)
    .filter((cell) => cell.type === 'Put' && selects(whole, cell));
  if (inserted.length > 0 || !isWriting) return [...absent, ...inserted].map(isAbsent);
  throw notOnHBase(
    `A transaction that depends on row ${shownRecord(table, state.row)} being empty`,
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

const int64 = (bytes: Uint8Array): bigint => Buffer.from(bytes).readBigInt64BE();
