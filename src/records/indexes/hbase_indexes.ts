/**
 * The indexes of a table on Apache HBase, which the client maintains by the order of its writes. It
 * puts the new entry, writes the record if that is unchanged, and then deletes the old entry. A
 * writer that dies between those calls leaves a stale entry, but none missing.
 *
 * Each write gives its entries a new *token* as their qualifier, and keeps that in the record's row
 * of the index's family. So the condition notices a value that has changed and changed back, and no
 * writer deletes an entry that another has just put.
 */
import {
  LATEST,
  TYPE_DELETE_COLUMN,
  TYPE_DELETE_FAMILY,
  TYPE_DELETE_FAMILY_VERSION,
  TYPE_PUT,
  equalBytes,
  mapKeyOf,
} from '../../base/cell/index.ts';
import { overriding, RealRandom } from '../../io/index.ts';
import { copyArgument } from '../../base/model/argument_copy.ts';
import { ALL_OUTCOMES, batchWith, failed } from '../../base/model/conveniences.ts';
import {
  DoNotRetryIOException,
  IllegalArgumentException,
  familySettings,
  scanOfRecords,
} from '../../base/model/index.ts';
import type {
  Bytes,
  Column,
  GroupTransaction,
  IndexEntries,
  IndexHolder,
  IndexedColumn,
  Lifetime,
  Mutation,
  Operation,
  PortableConnection,
  PortableTable,
  PortableTransaction,
  ReadOptions,
  TransactOptions,
} from '../../base/model/index.ts';
import {
  MUTATE_PUT,
  cellKeysOf,
  isDelta,
  isReplacement,
  needsNewestVersion,
  rowDeleteTs,
  selects,
} from '../../base/mutation/index.ts';
import type { CallerMutation } from '../../base/mutation/index.ts';
import { doneOf, toRequest, writesThrough, type Done } from '../../base/calls/batch.ts';
import { deleteRange } from '../../base/calls/delete_range.ts';
import type { RecordOperations } from '../../base/calls/index.ts';
import { entriesOf, outliving, putOf, readOf, tokenColumn, type Entry } from './hbase_entries.ts';
import { KnownIndexes, isOutdated } from './known_indexes.ts';
import { ownTable } from '../own_table.ts';

const TOKEN_BYTES = 8;
/** Apache HBase does not queue conflicting writers, so one may lose many times. */
export const RETRIES = { attemptsMax: 1000 };

/** Writes one row in a transaction, and returns the outcome and the mutations that it has made. */
export type RowWork = (
  tx: PortableTransaction,
) => Promise<{ done: Done; mutations: readonly CallerMutation[] }>;
/**
 * Returns reads that must all find the row, to replace a typed table's filter condition:
 * transactions on Apache HBase take no filters. Null means that the write's own condition is used.
 */
type Guard = (row: Bytes) => readonly ReadOptions[] | null;

/** Returns whether a mutation writes or deletes the column. */
function covers(mutation: CallerMutation, column: IndexedColumn): boolean {
  if (isReplacement(mutation)) return selects(mutation.scope.families, column);
  return (
    rowDeleteTs(mutation) !== null ||
    cellKeysOf(mutation).some(
      ({ family, qualifier, code }) =>
        family === column.family &&
        (code === TYPE_DELETE_FAMILY ||
          code === TYPE_DELETE_FAMILY_VERSION ||
          equalBytes(qualifier, column.qualifier)),
    )
  );
}

const touchedBy = (
  indexes: readonly IndexEntries[],
  mutations: readonly CallerMutation[],
): IndexEntries[] =>
  indexes.filter(({ columns }) =>
    columns.some((column) => mutations.some((one) => covers(one, column))),
  );

const bypass = (way: string, { index }: IndexEntries, remedy: string): Error =>
  new DoNotRetryIOException(`On Apache HBase, ${way} would bypass index ${index.name}: ${remedy}`);

/** Returns the table with writes that maintain its indexes, and that follow an `ErasingTtl`. */
export function withMaintainedWrites<T extends PortableTable>(
  table: T,
  known: KnownIndexes,
  guard: Guard = () => null,
): T {
  const run = async (given: Operation): Promise<Done> => {
    const request = toRequest(given);
    const operation = copyArgument(given);
    const mutations = request.kind === 'get' ? [] : request.mutations;
    const attempt = async (): Promise<Done> => {
      const indexes = touchedBy(known.maintained, mutations);
      // A transaction would repeat an increment that its nonce holds back.
      if (indexes.length === 0 && mutations.some((one) => one.erases === true && !one.nonce)) {
        const apply = (tx: PortableTransaction): Promise<Done> =>
          applyOperation(tx as GroupTransaction, operation, { indexes, mutations, guard });
        return (await table.transact(request.row, apply, RETRIES)).value;
      }
      if (indexes.length === 0) return doneOf(await table.batch([operation], ALL_OUTCOMES));
      const widened = await widenVersionDelete(known, operation, mutations[0]!);
      if (widened === null) for (const mutation of mutations) checkFollowed(indexes, mutation);
      return new IndexedWrite(table, indexes, request.row).run(async (tx) => ({
        done: await applyOperation(tx as GroupTransaction, widened ?? operation, {
          indexes,
          mutations,
          guard,
        }),
        mutations,
      }));
    };
    return known.writeOrder.run(mapKeyOf(request.row), () => withCurrent(known, attempt));
  };
  const batch: PortableTable['batch'] = (operations, options) =>
    batchWith(options, () => Promise.all(Array.from(operations, (one) => run(one).catch(failed))));
  const writes: Partial<PortableTable> = {
    ...writesThrough(run),
    batch,
    async deleteRange(...given) {
      const args = copyArgument(given);
      const described = await known.reload();
      const scan: PortableTable['scan'] = (range = {}) =>
        table.scan(scanOfRecords(described, range));
      const rows = { scan, batch, mutateRows: table.mutateRows.bind(table) };
      return deleteRange({ table: rows, regions: null }, ...args);
    },
  };
  return overriding(table, writes as Partial<T>);
}

/** Runs a transaction that may write any column of one row, and maintains all indexes for it. */
export function transactIndexed(
  known: KnownIndexes,
  row: Uint8Array,
  work: RowWork,
  options: TransactOptions,
): Promise<Done> {
  const table = ownTable(known.db, known.table);
  return withCurrent(known, () =>
    new IndexedWrite(table, known.maintained, row).run(work, options),
  );
}

/** Runs a write, and again if another process has changed the indexes. */
function withCurrent(known: KnownIndexes, write: () => Promise<Done>): Promise<Done> {
  return write().catch(async (error: unknown) => {
    if (!isOutdated(error)) throw error;
    await known.reload();
    return write();
  });
}

/** Returns a table of this descriptor whose writes keep its indexes right. */
export function maintaining(
  db: PortableConnection,
  name: string,
  described: IndexHolder | null,
): PortableTable {
  const known = described && KnownIndexes.of(db, name, described);
  return known?.maintained.length
    ? withMaintainedWrites(ownTable(db, name), known)
    : ownTable(db, name);
}

/** Returns a prefix transaction that refuses the writes of indexed columns. It may delete whole rows. */
export function withoutIndexedWrites(tx: GroupTransaction, known: KnownIndexes): GroupTransaction {
  const check = (operation: Operation): void => {
    const request = toRequest(operation);
    const mutations = request.kind === 'get' ? [] : request.mutations;
    const [index] = touchedBy(
      known.maintained,
      mutations.filter((one) => rowDeleteTs(one) === null),
    );
    if (index !== undefined)
      throw bypass('a transaction', index, 'write its fields outside of one');
  };
  const own = tx as RecordOperations;
  const writes: Partial<RecordOperations> = {
    put(row, values, options) {
      check({ put: row, values, options });
      tx.put(row, values, options);
    },
    replace(row, values, options) {
      check({ replace: row, values, options });
      tx.replace(row, values, options);
    },
    delete(row, spec) {
      check({ delete: row, spec });
      tx.delete(row, spec);
    },
    increment(row: Bytes, amounts: never, options?: never) {
      check({ increment: row, amounts });
      return tx.increment(row, amounts, options) as never;
    },
    writeIfFound(write) {
      write.mutations.forEach(check);
      return own.writeIfFound(write);
    },
  };
  return overriding(own, writes);
}

/** One write of a row that changes indexed columns. */
class IndexedWrite {
  readonly #table: PortableTable;
  readonly #indexes: readonly IndexEntries[];
  readonly #key: Uint8Array;
  /** The entries that earlier attempts have put. */
  readonly #abandoned: Entry[] = [];
  #added: Entry[] = [];

  constructor(table: PortableTable, indexes: readonly IndexEntries[], key: Uint8Array) {
    this.#table = table;
    this.#indexes = indexes;
    this.#key = key;
  }

  async run(work: RowWork, options?: TransactOptions): Promise<Done> {
    const { value } = await this.#table.transact(
      this.#key,
      (tx) => this.#attempt(tx, work),
      options,
    );
    const deletes = [...value.old, ...this.#abandoned].map(({ index, row, token }) => ({
      delete: row,
      spec: { columns: [[index.index.family, token] as Column] },
    }));
    // The record is written, and an entry that stays does no harm.
    await this.#table.batch(deletes).catch(() => undefined);
    return value.done;
  }

  async #attempt(tx: PortableTransaction, work: RowWork): Promise<{ done: Done; old: Entry[] }> {
    const key = this.#key;
    const read = readOf(this.#indexes);
    this.#abandoned.push(...this.#added.splice(0));
    const before = await tx.get(key, read);
    const { done, mutations } = await work(tx);
    if (done.processed === false) return { done, old: [] };
    const after = await tx.get(key, read);
    const token = new RealRandom().bytes(TOKEN_BYTES);
    const written = (column: IndexedColumn): Lifetime | null => lifetimeIn(mutations, column);
    const added = this.#indexes.map((index) =>
      entriesOf(index, after, { isStrict: true, written }),
    );
    this.#added = added.flat().map((entry) => ({ ...entry, token }));
    const puts = this.#added.map((entry) => putOf(entry, key));
    await this.#table.batch(puts);
    for (const entries of added.filter(({ length }) => length > 0)) {
      const ttlMs = Math.max(...entries.map((entry) => entry.ttlMs));
      tx.put(key, { [tokenColumn(entries[0]!.index)]: token }, outliving(ttlMs));
    }
    const old = this.#indexes.flatMap((index) => entriesOf(index, before, { isStrict: false }));
    return { done, old };
  }
}

/**
 * Returns a delete of newest versions as one of whole columns, if their families keep one version.
 * Returns null for any other operation.
 */
async function widenVersionDelete(
  { db, table }: KnownIndexes,
  operation: Operation,
  mutation: CallerMutation,
): Promise<Operation | null> {
  if (!('delete' in operation) || !needsNewestVersion(mutation)) return null;
  const named = new Set(cellKeysOf(mutation).map(({ family }) => family));
  const { families } = await db.admin.describeTable(table);
  if (families.some((one) => named.has(one.name) && familySettings(one).versions > 1)) return null;
  const { versions = [], columns = [], ...rest } = operation.spec!;
  return { ...operation, spec: { ...rest, columns: [...columns, ...versions] } };
}

/**
 * Refuses writes whose effect on an index the client cannot compute, because a transaction sees
 * only the newest versions.
 */
export function checkFollowed(indexes: readonly IndexEntries[], mutation: CallerMutation): void {
  const [index] = touchedBy(indexes, [mutation]);
  const cells = cellKeysOf(mutation);
  const hasTs =
    (rowDeleteTs(mutation) ?? LATEST) !== LATEST || cells.some(({ ts }) => ts !== LATEST);
  const isOfVersion = cells.some(
    ({ code }) => ![TYPE_PUT, TYPE_DELETE_COLUMN, TYPE_DELETE_FAMILY].includes(code),
  );
  if (index !== undefined && (hasTs || isOfVersion || (isDelta(mutation) && mutation.ttlMs > 0)))
    throw bypass(
      'a timestamp, a delete of one version or an increment with a ttl',
      index,
      'use a plain put or delete',
    );
}

/** Returns the lifetime of the value that these mutations give a column, or null if they give none. */
function lifetimeIn(mutations: readonly CallerMutation[], column: IndexedColumn): Lifetime | null {
  const last = mutations.findLast((one) => covers(one, column));
  if (last === undefined) return null;
  // An increment keeps the TTL of the value before it.
  return isDelta(last)
    ? { ts: Infinity, ttlMs: NaN, mayBeHidden: true }
    : { ts: Number.MAX_VALUE, ttlMs: last.ttlMs };
}

function expiringColumns(
  indexes: readonly IndexEntries[],
  mutations: readonly CallerMutation[],
): [CallerMutation, IndexedColumn][] {
  const puts = mutations.filter(({ type, ttlMs }) => type === MUTATE_PUT && ttlMs > 0);
  const columns = indexes.flatMap((index) => index.columns);
  return puts.flatMap((put) =>
    columns
      .filter((one) => covers(put, one))
      .map((one) => [put, one] as [CallerMutation, IndexedColumn]),
  );
}

async function applyOperation(
  tx: GroupTransaction,
  operation: Operation,
  {
    indexes,
    mutations,
    guard,
  }: { indexes: IndexEntries[]; mutations: readonly CallerMutation[]; guard: Guard },
): Promise<Done> {
  const key = mutations[0]!.row;
  let list: readonly Operation[] = 'mutateRow' in operation ? operation.mutations : [operation];
  if ('checkAndMutate' in operation) {
    const { condition, action } = operation;
    list = Array.isArray(action) ? action : [action as Mutation];
    const needs = guard(key);
    const checks = needs?.map((options) => tx.exists(key, options)) ?? [tx.check(key, condition)];
    if ((await Promise.all(checks)).includes(false))
      return { ok: true, tso: null, result: null, processed: false };
  }
  // The older value would come back, without an entry, when the new one expires.
  const erased = expiringColumns(indexes, mutations).map(([, { name }]) => name);
  if (erased.length > 0 && !('replace' in operation)) tx.delete(key, { columns: erased });
  for (const one of list) {
    if ('put' in one) tx.put(key, one.values, one.options);
    else if ('replace' in one) tx.replace(key, one.values, one.options);
    else if ('delete' in one) tx.delete(key, one.spec);
    else if ('increment' in one) await tx.increment(key, one.amounts as never, one.options);
    else if ('append' in one) await tx.append(key, one.values as never, one.options);
    else throw new IllegalArgumentException('An action must be a mutation');
  }
  const changed = mutations.filter(isDelta).flatMap(cellKeysOf);
  const columns = changed.map(({ family, qualifier }): Column => [family, qualifier]);
  const result = columns.length === 0 ? null : await tx.get(key, { columns });
  return {
    ok: true,
    tso: null,
    result,
    ...('checkAndMutate' in operation ? { processed: true } : {}),
  };
}
