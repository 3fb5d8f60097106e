/** Hands the puts of a load to `StagedRows`, with the cells that a batch would have stored. */
import { compareBytes, equalBytes, toBytes } from '../../base/cell/index.ts';
import { IllegalArgumentException, codecs } from '../../base/model/index.ts';
import type { CellInput } from '../../base/model/index.ts';
import { RankedRecord, type RankedColumn } from '../../base/model/saved_types/record_encoder.ts';
import { toByteMutation } from '../../base/mutation/index.ts';
import { isOfRecord, sealRecord, toChange, type ExpiryRule } from '../../records/index.ts';
import type { StagedRows } from '../../core/engine/index.ts';
import { listCells, namesFinder, valuesMaker, type LinePut, type LineValue } from './line_put.ts';
import type { LineOutcome, LineWriter } from './loader.ts';

const STAGED: LineOutcome = { ok: true };
const EXPIRED: LineOutcome = { ok: true, processed: false };

/** A line needs an ordinary write to be stored, or refused with its reason. */
export class NeedsBatches extends Error {}

/** The columns of a put in HBase's order, with the position of each in the put. */
type Ranking = readonly (RankedColumn & { readonly at: number })[];

export class StagedWriter implements LineWriter {
  readonly isStaged = true;
  readonly #staged: StagedRows;
  readonly #rule: ExpiryRule | null;
  readonly #namesOf = namesFinder();
  readonly #valuesOf = valuesMaker();
  readonly #outcomes: LineOutcome[] = [];
  #last: LinePut | null = null;
  /** That of the last put's columns; undefined until a second put has them. */
  #ranking: Ranking | null | undefined;

  constructor(staged: StagedRows, rule: ExpiryRule | null) {
    this.#staged = staged;
    this.#rule = rule;
  }

  /** Throws NeedsBatches. */
  add(put: LinePut): void {
    // The commit finds every repeated row, but only after the whole file.
    if (this.#last !== null && equalBytes(this.#last.row, put.row)) throw new NeedsBatches();
    const outcome = this.#rule === null ? this.#stage(put) : this.#stageExpiring(put, this.#rule);
    if (outcome === null) throw new NeedsBatches();
    this.#outcomes.push(outcome);
    this.#last = put;
  }

  /** Throws as `StagedRows#spill` does. */
  async write(): Promise<readonly LineOutcome[]> {
    if (this.#staged.isFull) await this.#staged.spill();
    return this.#outcomes.splice(0);
  }

  #stage(put: LinePut): LineOutcome | null {
    if (put.columns !== this.#last?.columns) this.#ranking = undefined;
    else if (this.#ranking === undefined) this.#ranking = this.#rank(put);
    const ranking = this.#ranking;
    if (!ranking || put.options !== undefined)
      return this.#staged.put(put.row, this.#valuesOf(put), put.options) ? STAGED : null;
    const values = new Array<LineValue | undefined>(ranking.length);
    for (let rank = 0; rank < values.length; rank++) values[rank] = put.values[ranking[rank]!.at];
    return this.#staged.put(put.row, new RankedRecord(ranking, values)) ? STAGED : null;
  }

  /** Returns null unless the columns have distinct names. */
  #rank(put: LinePut): Ranking | null {
    const names = this.#namesOf(put);
    if (names.includes(null) || new Set(names).size < names.length) return null;
    return put.columns
      .map(({ family, qualifier, form }, at) => ({ family, qualifier, form, at }))
      .sort(
        (a, b) =>
          compareBytes(toBytes(a.family), toBytes(b.family)) ||
          compareBytes(a.qualifier, b.qualifier),
      )
      .map(({ family, qualifier, form, at }, rank) => {
        const column = names[at]!;
        return { name: column, column, family, qualifier, codec: codecs.bytes, form, rank, at };
      });
  }

  /** Stages what `rewrite` stores for a new record: its cells and its deadline, with one TTL. */
  #stageExpiring(put: LinePut, rule: ExpiryRule): LineOutcome | null {
    const all = listCells(put);
    const own = all.filter(({ family }) => isOfRecord(rule, family));
    const others = all.filter(({ family }) => !isOfRecord(rule, family));
    try {
      const lifeMs = findLifeMs(put, all, rule);
      const { cells, ttl, hasPassed } = sealRecord(rule, own, this.#staged.nowMs, lifeMs);
      if (hasPassed && all.length > 1 && others.length === 0) return EXPIRED;
      if (cells.length === 0) return null;
      const stored = [...withTtl(cells, ttl), ...withTtl(others, put.options?.ttl)];
      return this.#staged.put(put.row, stored) ? STAGED : null;
    } catch (error) {
      if (error instanceof IllegalArgumentException) return null;
      throw error;
    }
  }
}

/** Returns the life of a put's new record. Throws IllegalArgumentException as the put would. */
function findLifeMs({ row, options }: LinePut, values: CellInput[], rule: ExpiryRule): number {
  if (options === undefined) return rule.ttlMs;
  const mutation = toByteMutation({ put: row, values, options });
  return toChange(rule, [mutation], false, null).ttlMs ?? rule.ttlMs;
}

const withTtl = (cells: CellInput[], ttl: number | undefined): CellInput[] =>
  ttl === undefined
    ? cells
    : cells.map(({ family, qualifier, value }) => ({ family, qualifier, value, ttl }));
