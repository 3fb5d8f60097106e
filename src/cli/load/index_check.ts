/** Finds the lines of a file that the table's indexes would refuse, without writing. */
import { LATEST } from '../../base/cell/index.ts';
import { checkFollowed, steadyReadsOf } from '../../records/index.ts';
import { IndexEntries, isOnHBase, readIndexes, keyedTableOf } from '../../base/model/index.ts';
import { TSO_LOGICAL_BITS } from '../../base/model/read_spec.ts';
import { AHEAD_MS_MAX } from '../../base/model/times.ts';
import { toByteMutation } from '../../base/mutation/index.ts';
import type { Connection, PortableConnection, TableSchema } from '../../base/model/index.ts';
import { aheadOfClock } from '../../core/engine/index.ts';
import { Budget } from './byte_map.ts';
import { findValue, listCells, type LinePut } from './line_put.ts';
import { checkLine, type LoadLine } from './plan.ts';
import { UniqueCheck } from './unique_check.ts';
import { VersionCheck } from './version_check.ts';

export class IndexCheck {
  readonly #indexes: readonly IndexEntries[];
  readonly unique: UniqueCheck | null;
  readonly #versions: VersionCheck;
  readonly #store: PortableConnection;
  /** The store's clock when it was last read. */
  #nowMs = -Infinity;

  constructor(store: PortableConnection, schema: TableSchema, memoryBytes: number) {
    const budget = new Budget(memoryBytes, 'indexed records', 'Split it');
    const table = store.table(schema.name);
    this.#store = store;
    const maintained = readIndexes(schema).filter(({ state }) => state !== 'unbuilt');
    this.#indexes = maintained.map((index) => new IndexEntries(keyedTableOf(schema), index));
    this.#versions = new VersionCheck(table, schema, this.#indexes, budget);
    const unique = this.#indexes.filter(({ index }) => index.isUnique);
    this.unique =
      unique.length === 0 ? null : new UniqueCheck(unique, steadyReadsOf(table, undefined), budget);
  }

  /** Returns the next lines, with a fault for each that would be refused, except as a duplicate. */
  async check(given: readonly LoadLine[]): Promise<readonly LoadLine[]> {
    if (this.#indexes.length === 0) return given;
    if (!isOnHBase(this.#store) && given.some((one) => 'put' in one && this.#isAhead(one.put)))
      this.#nowMs = Number((await (this.#store as Connection).tso()) >> TSO_LOGICAL_BITS);
    const lines = given.map((one) => checkLine(one, (put) => this.#requireFit(put)));
    const puts = lines.flatMap((one) => ('put' in one ? [one.put] : []));
    const checksVersions = this.#versions.appliesTo(puts);
    if (puts.length === 0 || (!checksVersions && this.unique === null)) return lines;
    if (checksVersions) await this.#versions.readAhead(puts);
    await this.unique?.readAhead(puts);
    for (const [at, one] of lines.entries()) {
      if (!('put' in one)) continue;
      const error = checksVersions ? await this.#versions.take(one.put, this.#nowMs) : null;
      if (error === null) await this.unique?.take(one.put, one.line);
      else lines[at] = { line: one.line, fault: error.message };
    }
    return lines;
  }

  #isAhead({ options }: LinePut): boolean {
    return (
      options?.ts !== undefined && options.ts > this.#nowMs + AHEAD_MS_MAX && options.ts !== LATEST
    );
  }

  /** Throws the writer's error for a timestamp or a value that an index cannot take. */
  #requireFit(put: LinePut): void {
    const { row, options } = put;
    if (this.#isAhead(put) && !isOnHBase(this.#store)) {
      const touched = this.#indexes.find(({ columns }) =>
        columns.some((column) => findValue(put, column) !== null),
      );
      if (touched !== undefined) throw aheadOfClock(touched, row, Number(options!.ts));
    } else if (options?.ts !== undefined && isOnHBase(this.#store)) {
      checkFollowed(this.#indexes, toByteMutation({ put: row, values: listCells(put), options }));
    }
    for (const entries of this.#indexes)
      entries.rowOf(
        entries.columns.map((column) => findValue(put, column)),
        row,
      );
  }
}
