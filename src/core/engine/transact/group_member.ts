/**
 * A transaction that has run on a secondary, as its process sends it to the holder. On the wire, in
 * the fields of `base/mutation/packed.ts`:
 *
 *     member  durability (1), nonce (16), whether it has a label (1), [label], count of uses, uses
 *     use     table id (4), whether it has read an index (1), and three lists, each after its count:
 *             the rows that it has read, the bounds of the ranges that it has read, its mutations
 *
 * Work that has thrown is sent without its mutations, to learn whether its reads were current.
 */
import {
  FSYNC_WAL,
  LABEL_BYTES_MAX,
  PackedReader,
  PackedWriter,
  malformedPacked,
  needsNewestVersion,
} from '../../../base/mutation/index.ts';
import type { CallerMutation } from '../../../base/mutation/index.ts';
import { toRow } from '../../../base/model/index.ts';
import type { HiddenPut } from '../../../base/model/index.ts';
import { RowSet } from '../state/row_set.ts';

/** A group has at most so many members. It ends with the one that fills these bytes, and none is larger. */
export const GROUP_MEMBERS_MAX = 128;
export const GROUP_BYTES: number = 1024 * 1024;

/** The reads and writes of one transaction in one table. */
export interface Use {
  readonly tableId: number;
  readonly read: RowSet;
  /** It has read an index, whose entries may follow from any write of the table. */
  readsEntries: boolean;
  /** As the work gave them, in their order. */
  writes: CallerMutation[];
}

export interface Member {
  readonly durability: number;
  readonly label: string | null;
  /** That of the commit, as `Attempt#nonce`. */
  readonly nonce: Uint8Array;
  readonly uses: readonly Use[];
}

/**
 * The end of a member. It has committed, with null if it had nothing to write, or was refused with an
 * error. Otherwise it has written nothing:
 *
 * - `conflict`: another commit has written what it has read.
 * - `again`: it has read a write that was not committed, or met the turn of another transaction.
 * - `stale`: the holder cannot judge it, mostly because the offer has ended.
 *
 * A member that is `waiting` has not ended, and its process must ask again.
 */
export type Verdict = bigint | null | Reported | Error | 'conflict' | 'again' | 'stale' | 'waiting';

/** A commit, with the calls of its `onHidden` by their index in `PackedWriter#listeners`. */
export interface Reported {
  readonly tso: bigint;
  readonly hidden: [listener: number, put: HiddenPut][];
}

/** With `hasTurn`, the rows of the members that have lost are reserved until the next group. */
export type GroupAnswer = [verdicts: Verdict[], hasTurn: boolean];

/** Returns whether a write of one of these rows could have changed what was read. */
export const dependsOn = ({ read, readsEntries }: Use, rows: readonly Uint8Array[]): boolean =>
  rows.some((row) => readsEntries || read.has(row));

export const hasWrites = ({ uses }: Pick<Member, 'uses'>): boolean =>
  uses.some(({ writes }) => writes.length > 0);

export function packMember({ durability, label, nonce, uses }: Member): PackedWriter {
  const out = new PackedWriter();
  out.byte(durability);
  out.nonce(nonce);
  out.byte(Number(label !== null));
  if (label !== null) out.bytes(Buffer.from(label));
  out.count(uses.length);
  for (const { tableId, read, readsEntries, writes } of uses) {
    out.count(tableId);
    out.byte(Number(readsEntries));
    out.count(read.list.length);
    for (const row of read.list) out.bytes(row);
    out.count(read.ranges.length);
    for (const { from, to } of read.ranges) for (const bound of [from, to]) out.bytes(bound);
    out.count(writes.length);
    for (const write of writes) out.mutation(write);
  }
  return out;
}

/**
 * Returns a member with views of `packed`, and the list that gets the calls of its `onHidden`. Throws
 * IllegalArgumentException.
 */
export function readMember(packed: Uint8Array): Member & Pick<Reported, 'hidden'> {
  const hidden: Reported['hidden'] = [];
  const input = new PackedReader(packed, (listener, put) => void hidden.push([listener, put]));
  const durability = input.byte();
  if (durability > FSYNC_WAL) throw malformedPacked(`durability ${durability} is unknown`);
  const nonce = input.nonce();
  const label = input.byte() === 0 ? null : Buffer.from(input.bytes()).toString();
  if (label !== null && Buffer.byteLength(label) > LABEL_BYTES_MAX)
    throw malformedPacked('the label is too long');
  const uses: Use[] = [];
  for (let left = input.count(); left > 0; left--) {
    const use = readUse(input);
    if (uses.some(({ tableId }) => tableId === use.tableId))
      throw malformedPacked('it names a table twice');
    uses.push(use);
  }
  if (input.hasMore) throw malformedPacked('bytes follow its end');
  const member = { durability, label, nonce, uses, hidden };
  if (Buffer.compare(nonceOfCommit(member), nonce) !== 0)
    throw malformedPacked('a write has another nonce');
  return member;
}

function readUse(input: PackedReader): Use {
  const tableId = input.count();
  const use: Use = { tableId, read: new RowSet(), readsEntries: input.byte() > 0, writes: [] };
  for (let left = input.count(); left > 0; left--) use.read.add(toRow(input.bytes()));
  for (let left = input.count(); left > 0; left--)
    use.read.ranges.push({ from: input.bytes(), to: input.bytes() });
  for (let left = input.count(); left > 0; left--) use.writes.push(input.mutation());
  if (use.writes.some(needsNewestVersion)) throw malformedPacked('a delete of a version has no ts');
  return use;
}

/** Returns the first nonce that a write carries, or else the transaction's. */
export function nonceOfCommit({ uses, nonce }: Pick<Member, 'uses' | 'nonce'>): Uint8Array {
  for (const { writes } of uses) for (const write of writes) if (write.nonce) return write.nonce;
  return nonce;
}
