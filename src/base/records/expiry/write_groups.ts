/**
 * Orders the writes of records that expire as a whole, and lets them share syncs. A write reads its
 * record, so it waits for the earlier writes of its row. The writes that wait together then run as one
 * transaction. Each gets the outcome that it would have had alone, once that transaction is durable.
 */
import { mapKeyOf } from '../../cell/index.ts';
import { StoreException, currentScope, invariant, type KeyedMutex } from '../../../io/index.ts';
import { failed } from '../../model/conveniences.ts';
import { DoNotRetryIOException } from '../../model/index.ts';
import { IndexEntries, canonicalTableName, isOnHBase, readIndexes } from '../../model/index.ts';
import type { GroupTransaction, OperationOutcome } from '../../model/index.ts';
import type { PortableConnection, TransactionalConnection } from '../../model/index.ts';
import type { Done } from '../../front/batch.ts';
import { writeQueueOf } from '../../front/write_queue.ts';
import type { RowWork } from '../indexes/hbase_indexes.ts';
import type { KnownIndexes } from '../indexes/known_indexes.ts';

const GROUP_WRITES = 64;
/** Beyond this size, a commit costs more than the sync that it saves. */
const GROUP_BYTES = 2 * 1024 * 1024;
/** The errors that one write may cause, and after which nothing is committed. */
const REFUSALS =
  /^(DoNotRetryIO|DuplicateValue|IllegalArgument|NoSuchColumnFamily|RequestTooBig|RowLocked|RowTooBig|TransactionConflict)/;
/** Apache HBase does not queue conflicting writers, so one may lose many times. */
export const RETRIES = { attemptsMax: 1000 };

export interface RecordWrite {
  readonly row: Uint8Array;
  /** Runs the write alone. */
  readonly send: () => Promise<Done>;
  /** Adds the write to a transaction of writes with this durability. Null if it must run alone. */
  readonly shared: { readonly work: RowWork; readonly durability: number } | null;
}

interface HasKnobs {
  knobs(): Knob[] | Promise<Knob[]>;
}
type Knob = { readonly name: string; readonly value: unknown };

interface Group {
  readonly db: PortableConnection;
  readonly writes: RecordWrite[];
  readonly outcomes: Promise<OperationOutcome[]>;
}

/** For each queue, the last group of each row while further writes may join it. */
const OPEN_GROUPS = new WeakMap<KeyedMutex, Map<string, Group>>();

function openGroupsOf({ db }: KnownIndexes): Map<string, Group> {
  const queue = writeQueueOf(db);
  return OPEN_GROUPS.get(queue) ?? OPEN_GROUPS.set(queue, new Map()).get(queue)!;
}

const keyOf = ({ table }: KnownIndexes, { row }: RecordWrite): string =>
  `${canonicalTableName(table)} ${mapKeyOf(row)}`;

const mayShare = ({ db }: KnownIndexes, a: RecordWrite, b: RecordWrite): boolean =>
  a.shared !== null && a.shared.durability === b.shared?.durability && !isOnHBase(db);

/** Runs a write after the earlier writes of its row. Never rejects. */
export async function queueWrite(
  known: KnownIndexes,
  write: RecordWrite,
): Promise<OperationOutcome> {
  const [open, key] = [openGroupsOf(known), keyOf(known, write)];
  // The store treats a write from within a retried transaction as that transaction's own.
  const isPlain = currentScope().length === 0;
  let group = open.get(key);
  if (isPlain && group?.db === known.db && mayShare(known, group.writes[0]!, write))
    group.writes.push(write);
  else open.set(key, (group = queueGroup(known, [write])));
  const count = group.writes.length;
  if (!isPlain || count === GROUP_WRITES) open.delete(key);
  return (await group.outcomes)[count - 1]!;
}

/** Runs the writes of a batch, each after the earlier writes of its row. Never rejects. */
export async function queueBatch(
  known: KnownIndexes,
  all: RecordWrite[],
): Promise<OperationOutcome[]> {
  const steps: Group['outcomes'][] = [];
  for (let at = 0; at < all.length; at += GROUP_WRITES)
    steps.push(queueGroup(known, all.slice(at, at + GROUP_WRITES), steps.at(-1)).outcomes);
  return (await Promise.all(steps)).flat();
}

/** A group enters the queues of all its rows at once, so groups cannot deadlock. */
function queueGroup(known: KnownIndexes, writes: RecordWrite[], after?: Promise<unknown>): Group {
  const [queue, open] = [writeQueueOf(known.db), openGroupsOf(known)];
  const rows = new Map<string, RecordWrite[]>();
  for (const write of writes) {
    const key = keyOf(known, write);
    rows.set(key, [...(rows.get(key) ?? []), write]);
    open.delete(key);
  }
  const turns = [...rows.keys()].map(
    (key) => new Promise<void>((begin) => void queue.run(key, () => (begin(), outcomes))),
  );
  const outcomes: Group['outcomes'] = Promise.all([after, ...turns]).then(async () => {
    for (const key of rows.keys()) if (open.get(key)?.writes === writes) open.delete(key);
    if (rows.size === 1 || (await mayHaveUnique(known))) return runInOrder(known, writes);
    const all = (await Promise.all([...rows.values()].map((own) => runInOrder(known, own)))).flat();
    const order = [...rows.values()].flat();
    return writes.map((write) => all[order.indexOf(write)]!);
  });
  return { db: known.db, writes, outcomes };
}

/** Reads the descriptor, since another process may have added an index. */
const readEntries = async ({ db, table }: KnownIndexes): Promise<IndexEntries[]> =>
  readIndexes(await db.admin.describeTable(table)).map((index) => new IndexEntries(index));

/** With a unique index, the writes of different rows must take its values in their order. */
const mayHaveUnique = async (known: KnownIndexes): Promise<boolean> =>
  !isOnHBase(known.db) &&
  readEntries(known).then(
    (all) => all.some(({ index }) => index.isUnique),
    // The writes meet the error themselves, if it lasts.
    () => true,
  );

/** The feed shows only a commit's last write of a row. A user who may not ask must assume a feed. */
async function mayHaveFeed({ db }: KnownIndexes): Promise<boolean> {
  try {
    const knobs = await (db as PortableConnection & HasKnobs).knobs();
    return knobs.some(({ name, value }) => name === 'enable_feature_binlog' && value === true);
  } catch {
    return true;
  }
}

async function runInOrder(known: KnownIndexes, writes: RecordWrite[]): Promise<OperationOutcome[]> {
  const rows = writes.map(({ row }) => mapKeyOf(row));
  const hasRepeats = new Set(rows).size < rows.length && !isOnHBase(known.db);
  const splitsRepeats = hasRepeats && (await mayHaveFeed(known));
  const outcomes: OperationOutcome[] = [];
  while (outcomes.length < writes.length) {
    const from = outcomes.length;
    const end = writes.findIndex(
      (write, at) =>
        at > from &&
        (!mayShare(known, writes[from]!, write) ||
          (splitsRepeats && rows.indexOf(rows[at]!, from) < at)),
    );
    outcomes.push(...(await runTogether(known, writes.slice(from, end < 0 ? undefined : end))));
  }
  return outcomes;
}

/**
 * Returns the outcomes of the first writes, and at least one. If their transaction is refused, each
 * runs alone, so that only the wrong ones fail.
 */
async function runTogether(
  known: KnownIndexes,
  writes: RecordWrite[],
): Promise<OperationOutcome[]> {
  invariant(writes.length > 0 && writes.length <= GROUP_WRITES, 'a group fits', writes.length);
  try {
    if (writes.length > 1) return await commitTogether(known, writes);
  } catch (error) {
    const isRefusal = error instanceof StoreException && REFUSALS.test(error.code);
    if (!isRefusal) return writes.map(() => failed(error));
  }
  const outcomes: OperationOutcome[] = [];
  for (const { send } of writes) outcomes.push(await send().catch(failed));
  return outcomes;
}

/** Commits the writes up to the one that reaches `GROUP_BYTES`, and returns their outcomes. */
async function commitTogether(known: KnownIndexes, writes: RecordWrite[]): Promise<Done[]> {
  const db = known.db as PortableConnection & TransactionalConnection;
  const indexes = await readEntries(known);
  const { tso, value } = await db.transact(async (wide) => {
    const tx = wide.table(known.table) as GroupTransaction;
    const entriesOf = async (row: Uint8Array): Promise<(string | null)[]> => {
      const record = indexes.length === 0 ? null : await tx.get(row);
      return indexes.map((index) => {
        const entry = record && index.rowOfRecord(record);
        return entry && index.index.isUnique ? mapKeyOf(entry) : null;
      });
    };
    const taken = new Set<string>();
    const all: Done[] = [];
    let bytes = 0;
    for (const { row, shared } of writes) {
      if (bytes >= GROUP_BYTES) break;
      const before = await entriesOf(row);
      const { done, mutations } = await shared!.work(tx);
      all.push(done);
      for (const { cells } of mutations) bytes += cells.length;
      for (const [i, entry] of (await entriesOf(row)).entries()) {
        if (entry === before[i]) continue;
        // The commit checks only the last state, which would hide a duplicate that has ended by then.
        if (taken.has(before[i] ?? '')) throw new DoNotRetryIOException('a value changes hands');
        if (entry !== null) taken.add(entry);
      }
    }
    return all;
  }, RETRIES);
  return value.map((done) => (done.processed === false ? done : { ...done, tso }));
}
