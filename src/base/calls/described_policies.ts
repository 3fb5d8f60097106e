/**
 * Caches the split policies of a connection's tables, read from their descriptors. Transactions on
 * Apache HBase and a remote declared table's `mutateRows` need it, because the store does not give
 * them the policy. They use it to find probable mistakes, and to find which rows
 * `table.transact(row, …)` may touch (prefix_guard.ts).
 */
import { splitGroupsOf, tenantLengthOf } from '../model/descriptors/split_policy.ts';
import type { SplitGroups } from '../model/descriptors/split_policy.ts';
import type { TableSchema } from '../model/index.ts';

/** Transactions share a read, so the limits of none of them apply to it. */
const LIMITS: Limits = { timeoutMs: 5000, signal: undefined };

interface Limits {
  readonly timeoutMs: number;
  readonly signal: undefined;
}

interface Policy {
  /** Null if the table could not be described, as for a user who lacks that permission. */
  groups: SplitGroups | null | Promise<SplitGroups | null>;
  hasShownMistake: boolean;
}

export class DescribedPolicies {
  readonly #isStrict: boolean;
  readonly #tables = new Map<string, Policy>();

  constructor(isStrict: boolean) {
    this.#isStrict = isStrict;
  }

  /** Keeps the policy of a descriptor that the caller has read. Returns this object. */
  keep(name: string, table: TableSchema): this {
    this.#tables.set(name, { groups: splitGroupsOf(table), hasShownMistake: false });
    return this;
  }

  /**
   * As `PrefixScope#testPolicy`. The table may have been altered, so a kept policy is read again
   * before it causes a first warning or any refusal.
   */
  test(
    table: string,
    test: (groups: SplitGroups) => boolean,
    describe: (limits: Limits) => Promise<TableSchema>,
  ): boolean | Promise<boolean> {
    let policy = this.#tables.get(table);
    if (policy !== undefined && !(policy.groups instanceof Promise)) {
      if (policy.groups === null || !test(policy.groups)) return false;
      if (policy.hasShownMistake && !this.#isStrict) return true;
      policy = undefined;
    }
    const current = policy ?? this.#read(table, describe);
    return Promise.resolve(current.groups).then((groups) => {
      const holds = groups !== null && test(groups);
      current.hasShownMistake ||= holds;
      return holds;
    });
  }

  /** As `PrefixScope#tenantLength`. */
  tenantLength(
    table: string,
    target: Uint8Array,
    enough: number,
    describe: (limits: Limits) => Promise<TableSchema>,
  ): number | Promise<number> {
    const kept = this.#tables.get(table)?.groups ?? null;
    const length =
      kept === null || kept instanceof Promise ? Infinity : tenantLengthOf(kept, target);
    if (length <= enough) return length;
    return describe(LIMITS).then((schema) => {
      this.keep(table, schema);
      return tenantLengthOf(splitGroupsOf(schema), target);
    });
  }

  #read(table: string, describe: (limits: Limits) => Promise<TableSchema>): Policy {
    const groups: Promise<SplitGroups | null> = describe(LIMITS)
      .then(splitGroupsOf)
      .catch(() => null)
      .then((found) => (policy.groups = found));
    const policy: Policy = { groups, hasShownMistake: false };
    this.#tables.set(table, policy);
    return policy;
  }
}
