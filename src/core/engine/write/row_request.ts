/**
 * One atomic write in byte form. It holds no closure, so that a queued write takes little memory
 * beyond its bytes.
 */
import { equalBytes } from '../../../base/cell/index.ts';
import type { CheckAndMutateResult, Result } from '../../../base/model/index.ts';
import { isDelta } from '../../../base/mutation/index.ts';
import type { ByteCondition, ByteMutation } from '../../../base/mutation/index.ts';
import type { MutationBuffer, Region } from '../../../storage/region/index.ts';
import { chooseDurability } from '../commit/commit_options.ts';
import type { CommitOptions } from '../commit/commit_queue.ts';
import type { Steps } from '../read/steps.ts';
import type { TableState } from '../state/table_state.ts';
import type { WriteDependencies } from './dependencies.ts';
import type { FastChange } from './fast_change.ts';
import { newCellsOf, resultOf } from './new_cells.ts';
import type { NewCell } from './new_cells.ts';
import { prepareMutations } from './read_modify_write.ts';
import type { Prepared, RowOperation, SizeCheck } from './row_writer.ts';
import type { Timing } from '../commit/row_times.ts';

/** The state that all requests of one table handle or RPC service share. */
export interface RequestContext {
  readonly engine: WriteDependencies;
  readonly returnsTso: boolean;
  readonly defaultDurability: number;
  readonly timing: Timing;
  readonly fast: FastChange;
}

export const returnsCells = (mutation: ByteMutation): boolean =>
  isDelta(mutation) && mutation.returnResults;

export class RowRequest implements RowOperation<CheckAndMutateResult> {
  readonly tableName: string;
  readonly mutations: readonly ByteMutation[];
  readonly conditions: readonly ByteCondition[];
  rows: readonly Uint8Array[] | null = null;
  nonce: Uint8Array | null = null;
  checkSize: SizeCheck | null = null;
  orderRow: Uint8Array | undefined = undefined;
  timing: Timing;
  readonly #context: RequestContext;

  constructor(
    context: RequestContext,
    tableName: string,
    mutations: readonly ByteMutation[],
    conditions: readonly ByteCondition[],
  ) {
    this.#context = context;
    this.timing = context.timing;
    this.tableName = tableName;
    this.mutations = mutations;
    this.conditions = conditions;
  }

  get row(): Uint8Array {
    return (this.mutations[0] ?? this.conditions[0]!).row;
  }

  get bytes(): number {
    return this.mutations.reduce((sum, { from, to }) => sum + to - from, 0);
  }

  get omitsTso(): boolean {
    return !this.#context.returnsTso;
  }

  runFast(table: TableState, region: Region): Promise<CheckAndMutateResult> | null {
    const { engine, fast, defaultDurability } = this.#context;
    const { rows, readPoint } = engine;
    const { mutations, row } = this;
    const holds = fast.holds(table, region, this.conditions[0] ?? null);
    if (holds === null) return null;
    if (!holds) return readPoint.whenReadable({ processed: false, tso: null, result: null });
    const buffer = rows.take();
    try {
      const returned: NewCell[] = [];
      let distinct: boolean | null = false;
      let durability = 0;
      for (const mutation of mutations) {
        if (mutation.row !== row && !equalBytes(mutation.row, row)) return null;
        const from = buffer.count;
        distinct = fast.encode(table, region, mutation, buffer);
        if (distinct === null) return null;
        if (returnsCells(mutation))
          for (const cell of newCellsOf(buffer, from)) returned.push(cell);
        const own = chooseDurability(table, buffer, from, mutation.durability, defaultDurability);
        durability = Math.max(durability, own);
      }
      // The caller goes on with `prepare`, and would find a duplicate a second time.
      const { indexes } = table.current;
      if (indexes?.hasUnique === true && indexes.isTouchedBy(buffer)) return null;
      const options = this.#options(durability);
      distinct &&= mutations.length === 1;
      if (!rows.tryCommit(table, region, buffer, options, distinct, false, this.checkSize))
        return null;
      const { appliedHigh: high, appliedLow: low } = readPoint;
      const answer = this.#processed(resultOf(buffer, returned, high, low));
      return this.omitsTso ? rows.whenReadsVisible(answer) : rows.whenCommitted(options, answer);
    } finally {
      rows.release(buffer);
    }
  }

  *prepare(
    table: TableState,
    region: Region,
    buffer: MutationBuffer,
  ): Steps<Prepared<CheckAndMutateResult>> {
    const { engine, defaultDurability } = this.#context;
    const isMultiRow = this.rows !== null;
    const context = { table, region, buffer, engine, defaultDurability, isMultiRow };
    const prepared = yield* prepareMutations(context, this.mutations, this.conditions);
    if (prepared === null || buffer.count === 0) {
      return { writes: false, answer: { processed: prepared !== null, tso: null, result: null } };
    }
    const { distinct, durability, returned } = prepared;
    return {
      writes: true,
      distinct,
      options: this.#options(durability),
      checkSize: this.checkSize,
      answer: (high, low) => this.#processed(resultOf(buffer, returned, high, low)),
    };
  }

  #options(durability: number): CommitOptions {
    return this.#context.engine.rows.sharedOptions.of(durability, this.timing, this.nonce);
  }

  /** Returns the result of the commit just made. */
  #processed(result: Result | null): CheckAndMutateResult {
    const { returnsTso, engine } = this.#context;
    return { processed: true, tso: returnsTso ? engine.readPoint.appliedTso : null, result };
  }
}
