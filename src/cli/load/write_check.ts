/** Applies the writer's own checks to the put of a line, without writing it. */
import { EXPIRY_QUALIFIER, parseDeadline, tableSettings } from '../../base/model/index.ts';
import type { TableSchema } from '../../base/model/index.ts';
import { checkCells, toByteMutation, type TableShape } from '../../base/mutation/index.ts';
import { needsRewrite, readExpiryRule, toChange } from '../../base/records/index.ts';
import type { ExpiryRule } from '../../base/records/index.ts';
import type { LinePut } from './plan.ts';

export class WriteCheck {
  /** The families of the puts so far. The caller compares them with the table's. */
  readonly families: Set<string> = new Set();
  readonly #shape: TableShape & { readonly families: TableShape['families'][number][] };
  readonly #rule: ExpiryRule | null;
  readonly #nowMs: number;

  /** `schema` is null for a new table. The size of a cell on HBase is up to its servers' settings. */
  constructor(name: string, schema: TableSchema | null, isOnHBase: boolean, nowMs: number) {
    const known = schema ?? { name, attributes: {}, configuration: {}, families: [] };
    const settings = isOnHBase ? { maxCellSizeBytes: Infinity } : tableSettings(known);
    this.#shape = { name, settings, families: [] };
    this.#rule = readExpiryRule(known);
    this.#nowMs = nowMs;
  }

  /** Returns the put. Throws IllegalArgumentException and DoNotRetryIOException as its write would. */
  check(put: LinePut): LinePut {
    for (const { family } of put.values) {
      if (this.families.has(family)) continue;
      this.families.add(family);
      this.#shape.families.push({ settings: { nameBytes: Buffer.from(family) } });
    }
    const mutation = toByteMutation(put);
    checkCells(this.#shape, mutation);
    if (this.#rule === null || !needsRewrite(this.#rule, mutation)) return put;
    const cell = put.values.find(
      ({ qualifier }) => Buffer.from(qualifier).toString() === EXPIRY_QUALIFIER,
    );
    const { deadlineMs } = parseDeadline(typeof cell?.value === 'string' ? cell.value : '');
    const ttlMs = deadlineMs === null ? mutation.ttlMs : deadlineMs - this.#nowMs;
    toChange(this.#rule, [{ ...mutation, ttlMs }], false, null);
    return put;
  }
}
