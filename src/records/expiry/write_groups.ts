/**
 * Orders the writes of records that expire as a whole, and lets them share syncs. A write reads its
 * record, so it waits for the earlier writes of its row. The writes that wait together then run as one
 * list, in which each has its own commit.
 */
import { mapKeyOf } from '../../base/cell/index.ts';
import { currentScope, type KeyedMutex } from '../../io/index.ts';
import { failed } from '../../base/model/conveniences.ts';
import { canonicalTableName, isOnHBase, readIndexes } from '../../base/model/index.ts';
import type { OperationOutcome, PortableConnection } from '../../base/model/index.ts';
import type { Done } from '../../base/calls/batch.ts';
import { writeQueueOf } from '../../base/calls/write_queue.ts';
import type { KnownIndexes } from '../indexes/known_indexes.ts';
import { commitInOrder, type RecordCommit, type RecordCommitter } from './record_commits.ts';
import { ownTable } from '../own_table.ts';

const GROUP_WRITES = 64;

export interface RecordWrite {
  readonly row: Uint8Array;
  /** Runs the write alone. */
  readonly send: () => Promise<Done>;
  /** The write as a member of a list. Null if it must run alone. */
  readonly commit: RecordCommit | null;
}

interface Group {
  readonly db: PortableConnection;
  readonly writes: RecordWrite[];
  readonly outcomes: Promise<OperationOutcome[]>;
}

/** For each queue, the last group of each row while further writes may join it. */
const OPEN_GROUPS = new WeakMap<KeyedMutex, Map<string, Group>>();

function openGroupsOf({ db }: KnownIndexes): Map<string, Group> {
  return OPEN_GROUPS.getOrInsertComputed(writeQueueOf(db), () => new Map());
}

const keyOf = ({ table }: KnownIndexes, { row }: RecordWrite): string =>
  `${canonicalTableName(table)} ${mapKeyOf(row)}`;

/** Runs a write after the earlier writes of its row. Never rejects. */
export async function queueWrite(
  known: KnownIndexes,
  write: RecordWrite,
): Promise<OperationOutcome> {
  const [open, key] = [openGroupsOf(known), keyOf(known, write)];
  // The store treats a write from within a retried transaction as that transaction's own.
  const isPlain = currentScope().length === 0;
  const mayJoin = isPlain && write.commit !== null && !isOnHBase(known.db);
  let group = open.get(key);
  if (mayJoin && group?.db === known.db) group.writes.push(write);
  else open.set(key, (group = queueGroup(known, [write])));
  const count = group.writes.length;
  if (!mayJoin || count === GROUP_WRITES) open.delete(key);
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
  const rowsFree = [...rows.keys()].map(
    (key) => new Promise<void>((begin) => void queue.run(key, () => (begin(), outcomes))),
  );
  const outcomes: Group['outcomes'] = Promise.all([after, ...rowsFree]).then(async () => {
    for (const key of rows.keys()) if (open.get(key)?.writes === writes) open.delete(key);
    if (rows.size === 1 || (await mayHaveUnique(known))) return runInOrder(known, writes);
    const all = (await Promise.all([...rows.values()].map((own) => runInOrder(known, own)))).flat();
    const order = [...rows.values()].flat();
    return writes.map((write) => all[order.indexOf(write)]!);
  });
  return { db: known.db, writes, outcomes };
}

/**
 * With a unique index, the writes of different rows must take its values in their order. Reads the
 * descriptor, since another process may have added one.
 */
const mayHaveUnique = async ({ db, table }: KnownIndexes): Promise<boolean> =>
  !isOnHBase(db) &&
  db.admin
    .describeTable(table)
    .then((described) => readIndexes(described).some(({ isUnique }) => isUnique))
    // The writes meet the error themselves, if it lasts.
    .catch(() => true);

async function runInOrder(known: KnownIndexes, writes: RecordWrite[]): Promise<OperationOutcome[]> {
  const outcomes: OperationOutcome[] = [];
  const takesLists = !isOnHBase(known.db);
  while (outcomes.length < writes.length) {
    const rest = writes.slice(outcomes.length);
    const end = rest.findIndex(({ commit }) => commit === null);
    const list = rest.slice(0, end < 0 ? undefined : end).map(({ commit }) => commit!);
    const first = takesLists && list.length > 1 ? await runList(known, list) : [];
    outcomes.push(...(first.length > 0 ? first : [await rest[0]!.send().catch(failed)]));
  }
  return outcomes;
}

/** Returns as `RecordCommitter#commitRecords` does. Never rejects. */
async function runList(
  { db, table }: KnownIndexes,
  list: RecordCommit[],
): Promise<OperationOutcome[]> {
  try {
    const remote = db as Partial<RecordCommitter>;
    return await (remote.commitRecords?.(table, list) ?? commitInOrder(ownTable(db, table), list));
  } catch (error) {
    return list.map(() => failed(error));
  }
}
