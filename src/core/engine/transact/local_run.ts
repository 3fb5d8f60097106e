/**
 * Runs a transaction's work on a secondary, and records its reads and writes for the holder
 * (`group_commit.ts`). The runs of a group share their views, so each sees the writes of those before.
 *
 * A run that may differ from one in the holder is *void*. Its work goes on undisturbed, and its
 * outcome is discarded. The usual cause is time: only the holder knows the timestamp of a new cell.
 */
import { OperationList } from '../../../base/calls/index.ts';
import type {
  HolderPort,
  TransactRequest,
  TransactionBackend,
  WorkOutcome,
} from '../../../base/calls/index.ts';
import type { PackedWriter, RegionBounds } from '../../../base/mutation/index.ts';
import type { Secondary } from '../open/secondary.ts';
import type { TableState } from '../state/table_state.ts';
import { GROUP_BYTES, dependsOn, hasWrites, nonceOfCommit, packMember } from './group_member.ts';
import type { Member, Use } from './group_member.ts';
import { callWork } from './work_tables.ts';
import { LocalTable } from './local_table.ts';
import type { LocalSnapshot } from './local_table.ts';

export interface SentRun {
  readonly member: Member;
  readonly packed: PackedWriter;
}

export class LocalRun {
  readonly operations: OperationList = new OperationList();
  readonly uses: LocalTable[] = [];
  readonly secondary: Secondary;
  readonly port: HolderPort;
  /** Set it before the first operation starts. No other run may use it until this one has ended. */
  snapshot!: LocalSnapshot;
  isVoid = false;

  constructor(secondary: Secondary, port: HolderPort) {
    this.secondary = secondary;
    this.port = port;
  }

  get isOperating(): boolean {
    return this.operations.isRunning;
  }

  /** Whether it may have seen a write of an earlier run on its snapshot. */
  get hasReadEarlier(): boolean {
    return this.uses.some((use) => dependsOn(use, use.earlierRows()));
  }

  /** Runs the work and all operations that it begins. Never rejects. */
  run<T>(request: TransactRequest, work: (tx: never) => Promise<T>): Promise<WorkOutcome<T>> {
    const { engine } = this.secondary;
    return this.operations.runWork(() => callWork(engine, request, this, (tx) => work(tx)));
  }

  /**
   * Returns the run as the holder must judge it. Returns null if it is void, or needs no judgement:
   * work that has only read committed cells at a current snapshot has no conflicts.
   */
  finish(
    { durability, label }: TransactRequest,
    nonce: Uint8Array,
    { hasFailed, mayBeStale }: { readonly hasFailed: boolean; readonly mayBeStale: boolean },
  ): SentRun | null {
    const { uses } = this;
    if (hasFailed) for (const use of uses) use.writes = [];
    const writes = hasWrites(this);
    this.isVoid ||= writes && uses.some((use) => use.hasReadAhead || isTooLarge(use));
    if (this.isVoid || !(writes || hasFailed || mayBeStale || this.hasReadEarlier)) return null;
    const member = { durability, label, uses, nonce: nonceOfCommit({ uses, nonce }) };
    const packed = packMember(member);
    this.isVoid = packed.length > GROUP_BYTES;
    return this.isVoid ? null : { member, packed };
  }

  open(table: TableState, bounds: RegionBounds | null): TransactionBackend {
    return this.uses[this.uses.push(new LocalTable(this, table, bounds)) - 1]!;
  }
}

/** Saves the copy of writes that no group could take. */
const isTooLarge = ({ writes }: Use): boolean =>
  writes.reduce((bytes, { from, to }) => bytes + to - from, 0) > GROUP_BYTES;
