/**
 * Commits the writes of records that expire as a whole, each in a transaction of its own. A write in
 * a list starts when the one before it is applied, not when that is durable, so they share syncs.
 * Only the store's process sees that moment, and a client therefore sends the list there.
 */
import { shortLived } from '../../io/index.ts';
import { failed } from '../../base/model/conveniences.ts';
import type {
  Column,
  Nonce,
  OperationOutcome,
  PortableTable,
  Result,
} from '../../base/model/index.ts';
import { cellKeysOf, isDelta, type CallerMutation } from '../../base/mutation/index.ts';
import type { Done } from '../../base/calls/batch.ts';
import { readRepeated } from '../../base/calls/reads.ts';
import { requireOperations } from '../../base/calls/transaction_table.ts';
import { RETRIES, type RowWork } from '../indexes/hbase_indexes.ts';
import type { RecordPresence } from '../record_presence.ts';
import type { ExpiryRule, IsRecord } from './expiry_rule.ts';
import { needsRewrite, rewrite, toChange } from './rewrite.ts';

/** Only a transaction's own table can do this. */
export const WRITING_WHOLE = "write a record with expiry: 'record'";

/** A list waits for its commits at this size, because each holds its memory until it is durable. */
const PENDING_BYTES = 2 * 1024 * 1024;
const NO_RECORD: OperationOutcome = { ok: true, tso: null, result: null, processed: false };

/** A write of one record, or the delete of its row. */
export interface RecordCommit {
  readonly rule: ExpiryRule;
  readonly mutations: readonly CallerMutation[];
  /** Whether it renews the deadline without a `ttl` of its own. */
  readonly renews: boolean;
  /** Whether it needs an existing record. */
  readonly isGuarded: boolean;
  /** The test of that record; null if any value makes one. */
  readonly presence: RecordPresence | null;
  /** Lets a client repeat the list after a lost response. */
  readonly nonce?: Nonce | undefined;
}

/** A connection whose store may be in another process. */
export interface RecordCommitter {
  /**
   * Runs `commitInOrder` in the store's process. Returns the outcomes of the first writes; the others
   * are not committed.
   */
  commitRecords(table: string, list: readonly RecordCommit[]): Promise<OperationOutcome[]>;
}

export const testOf = (presence: RecordPresence | null): IsRecord =>
  presence?.isRecord ?? ((): boolean => true);

export const sizeOfWrites = (mutations: readonly CallerMutation[]): number =>
  mutations.reduce((bytes, { from, to }) => bytes + to - from, 0);

const summedColumns = ({ mutations }: RecordCommit): Column[] =>
  mutations
    .filter(isDelta)
    .flatMap(cellKeysOf)
    .map(({ family, qualifier }) => [family, qualifier]);

/** Returns the work of a write's transaction. Throws as `toChange` does. */
export function toWork(commit: RecordCommit, isInList: boolean = false): RowWork {
  const { rule, mutations, renews, isGuarded, presence } = commit;
  const { row } = mutations[0]!;
  const isRecord = isGuarded ? testOf(presence) : null;
  const change = mutations.some((one) => needsRewrite(rule, one))
    ? { ...toChange(rule, mutations, renews, isRecord), mayOverwrite: isInList }
    : null;
  const columns = summedColumns(commit);
  return async (tx) => {
    const { list, backend } = requireOperations(tx, WRITING_WHOLE);
    for (const mutation of mutations) backend.checkWrite(mutation);
    if (change === null) {
      for (const mutation of mutations) list.addBlind(() => backend.write(mutation));
      return { done: { ok: true, tso: null, result: null }, mutations };
    }
    const written = await list.add(true, () => () => rewrite(backend, rule, change));
    const result = written !== null && columns.length > 0 ? await tx.get(row, { columns }) : null;
    return {
      done: { ok: true, tso: null, result, processed: written !== null },
      mutations: written?.mutations ?? [],
    };
  };
}

/** Returns the outcome of a write that an earlier call with its nonce has committed at `tso`. */
export async function readOutcome(
  table: PortableTable,
  commit: RecordCommit,
  tso: bigint,
): Promise<Done> {
  const [{ row }, columns] = [commit.mutations[0]!, summedColumns(commit)];
  const read = (at: object): Promise<Result | null> => table.get(row, { columns, ...at });
  const result = columns.length === 0 ? null : await readRepeated(tso, read);
  return { ok: true, tso, result, processed: true };
}

/**
 * Returns the outcomes of a list whose response was lost, up to its last commit. `tsos` has the commit
 * of each write, or null. Never rejects.
 */
export function readOutcomes(
  table: PortableTable,
  list: readonly RecordCommit[],
  tsos: readonly (bigint | null)[],
): Promise<OperationOutcome[]> {
  const count = tsos.findLastIndex((tso) => tso !== null) + 1;
  // A sent list ends at a refusal, so an earlier write without a commit has found no record.
  const read = async (tso: bigint | null, i: number): Promise<OperationOutcome> =>
    tso === null ? NO_RECORD : readOutcome(table, list[i]!, tso).catch(failed);
  return Promise.all(tsos.slice(0, count).map(read));
}

/**
 * Returns the outcomes of the writes, once all are durable. With `stopsAtRefusal`, it ends before the
 * first write that fails without a commit. Never rejects.
 */
export async function commitInOrder(
  table: PortableTable,
  list: readonly RecordCommit[],
  stopsAtRefusal: boolean = false,
): Promise<OperationOutcome[]> {
  const outcomes: Promise<OperationOutcome>[] = [];
  let pendingBytes = 0;
  for (const commit of list) {
    let onApplied!: (bytes: number) => void;
    const applied = new Promise<number>((resolve) => (onApplied = resolve));
    const outcome = commitOne(table, commit, onApplied).catch(failed);
    const early = await Promise.race([applied, outcome]);
    if (typeof early === 'number') pendingBytes += early;
    else if (stopsAtRefusal && !early.ok) break;
    outcomes.push(outcome);
    if (pendingBytes < PENDING_BYTES) continue;
    await Promise.all(outcomes);
    pendingBytes = 0;
  }
  return Promise.all(outcomes);
}

async function commitOne(
  table: PortableTable,
  commit: RecordCommit,
  onApplied: (bytes: number) => void,
): Promise<Done> {
  const { mutations, nonce } = commit;
  const work = toWork(commit, true);
  const watched: RowWork = async (tx) => {
    const result = await work(tx);
    requireOperations(tx, WRITING_WHOLE).list.onApplied = shortLived(() =>
      onApplied(sizeOfWrites(result.mutations)),
    );
    return result;
  };
  const options = nonce === undefined ? RETRIES : { ...RETRIES, nonce };
  const { tso, value } = await table.transact(mutations[0]!.row, watched, options);
  return { ...value.done, tso };
}
