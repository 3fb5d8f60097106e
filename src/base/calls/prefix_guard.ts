/**
 * Keeps `table.transact` within its target, on the caller's side. With the target `{ prefix }`,
 * every other row and bound is refused. A *bare* target, such as `'alice/cash'`, also reaches its
 * *tenant*: the rows that the table's split policy keeps together with it, such as `alice/savings`.
 * The guard fetches that policy only if the transaction leaves the target's own row.
 */
import { afterPrefix, compareBytes, compareRanges, endsBy } from '../cell/index.ts';
import { andThen } from '../../io/index.ts';
import { Mistakes, WrongRegionException } from '../model/index.ts';
import type { ReadSpec, Result, ScanSpec } from '../model/index.ts';
import { groupLengthOf } from '../model/descriptors/split_policy.ts';
import { justAfter } from '../model/read_spec.ts';
import type { RankedRecord } from '../model/saved_types/record_encoder.ts';
import { shownPrefix } from '../model/shown_keys.ts';
import type { CallerMutation, Replacement } from '../mutation/index.ts';
import type { OperationList } from './operation_list.ts';
import type { PrefixScope } from './prefix_scan.ts';
import { existsIn, findsRecord } from './transaction_backend.ts';
import type { RecordTest, TransactionBackend } from './transaction_backend.ts';

/**
 * Returns the guard of an attempt, or null if its target needs none. Reports a `{ prefix }` that the
 * table's split policy may cut.
 */
export function guardPrefix(
  list: OperationList,
  backend: TransactionBackend,
  scope: PrefixScope,
  mistakes: Mistakes,
): PrefixGuard | null {
  const { covers } = scope;
  // A client sends any target as a bare one, and has a guard of its own.
  if (covers === 'region' || (covers === 'tenant' && mistakes === Mistakes.IGNORED)) return null;
  const guard = new PrefixGuard(list, backend, scope, mistakes);
  if (covers === 'prefix') guard.checkPolicy();
  return guard;
}

/** A backend that checks each row first. All operations pass it, also the shortcuts of typed tables. */
export class PrefixGuard implements TransactionBackend {
  readonly name: string;
  readonly keepsOrder: boolean;
  readonly checksOnlyColumns: boolean;
  readonly #list: OperationList;
  readonly #backend: TransactionBackend;
  readonly #scope: PrefixScope;
  readonly #prefix: Uint8Array;
  readonly #mistakes: Mistakes;
  /** The tenant's prefix while it is being fetched, and afterwards. */
  #fetched: Promise<Uint8Array> | null = null;

  constructor(
    list: OperationList,
    backend: TransactionBackend,
    scope: PrefixScope,
    mistakes: Mistakes,
  ) {
    this.name = backend.name;
    this.keepsOrder = backend.keepsOrder;
    this.checksOnlyColumns = backend.checksOnlyColumns === true;
    this.#list = list;
    this.#backend = backend;
    this.#scope = scope;
    this.#prefix = scope.target as Uint8Array;
    this.#mistakes = mistakes;
  }

  nowMs(): number {
    return this.#backend.nowMs();
  }

  get(row: Uint8Array, spec: ReadSpec, mayBorrow?: boolean): ReturnType<TransactionBackend['get']> {
    return whenChecked(this.#checkRow(row), this.#backend.get(row, spec, mayBorrow));
  }

  exists(row: Uint8Array, spec: ReadSpec): boolean | Promise<boolean> {
    return whenChecked(this.#checkRow(row), existsIn(this.#backend, row, spec));
  }

  isRecord(row: Uint8Array, test: RecordTest): boolean | Promise<boolean> {
    return whenChecked(this.#checkRow(row), findsRecord(this.#backend, row, test));
  }

  async scan(spec: ScanSpec): Promise<Result[]> {
    const reach = this.reachOfScans();
    return andThen(reach, (prefix) => this.#backend.scan(this.checkScan(spec, prefix)));
  }

  checkWrite(mutation: CallerMutation): void {
    void this.#checkRow(mutation.row);
    this.#backend.checkWrite(mutation);
  }

  prepareRecord(row: Uint8Array, record: RankedRecord): (() => void) | null {
    void this.#checkRow(row);
    return this.#backend.prepareRecord?.(row, record) ?? null;
  }

  write(mutation: CallerMutation): void {
    this.#backend.write(mutation);
  }

  replace(replacement: Replacement): void | Promise<void> {
    return this.#backend.replace(replacement);
  }

  change(mutation: CallerMutation): Uint8Array[] | Promise<Uint8Array[]> {
    return whenChecked(this.#checkRow(mutation.row), this.#backend.change(mutation));
  }

  /**
   * Reports a prefix that the table's split policy may cut. If the policy must be fetched, only a
   * strict transaction waits for it, before its commit.
   */
  checkPolicy(): void {
    const prefix = this.#prefix;
    const holds = this.#scope.testPolicy((groups) => groupLengthOf(groups, prefix) === null);
    const report = (isMistake: boolean): void => {
      if (!isMistake) return;
      const text = `The split policy of table ${this.name} may cut the prefix ${this.#show(prefix)}`;
      this.#mistakes.report('CELLAR_SPLITTABLE_PREFIX', text, { table: this.name });
    };
    if (typeof holds === 'boolean') report(holds);
    else if (this.#mistakes.isStrict) this.#list.require(holds.then(report));
    // A logger may throw, and the transaction may have ended by then.
    else holds.then(report).catch(() => undefined);
  }

  /** Returns the prefix of the rows that a scan may return. */
  reachOfScans(): Uint8Array | Promise<Uint8Array> {
    return this.#scope.covers === 'tenant' ? this.#tenant(this.#prefix.length) : this.#prefix;
  }

  /** Returns the scan that is to run. Throws WrongRegionException for a bound outside `prefix`. */
  checkScan(spec: ScanSpec, prefix: Uint8Array): ScanSpec {
    const from = spec.from.length > 0 ? spec.from : prefix;
    let to = spec.to.length > 0 ? spec.to : afterPrefix(prefix);
    // A typed table omits the final zero of an upper bound.
    if (to.length === prefix.length - 1 && compareBytes(justAfter(to), prefix) === 0) to = prefix;
    if (!startsWith(from, prefix)) throw this.#refusal(prefix, 'scan from', from);
    if (!endsBy(to, afterPrefix(prefix)) || (to.length > 0 && compareBytes(to, prefix) < 0))
      throw this.#refusal(prefix, 'scan up to', to);
    return { ...spec, from, to };
  }

  /**
   * Throws WrongRegionException for a row beyond the target's reach. If the policy must be fetched,
   * returns a promise of that, for which the commit waits.
   */
  #checkRow(row: Uint8Array): Promise<void> | null {
    const prefix = this.#prefix;
    if (startsWith(row, prefix)) return null;
    if (this.#scope.covers !== 'tenant') throw this.#refusal(prefix, 'use row', row);
    return this.#checkTenant(row);
  }

  #checkTenant(row: Uint8Array): Promise<void> | null {
    const check = (tenant: Uint8Array): void => {
      if (!startsWith(row, tenant)) throw this.#refusal(tenant, 'use row', row);
    };
    const tenant = this.#tenant(this.#prefix.findIndex((byte, i) => byte !== row[i]));
    if (!(tenant instanceof Promise)) return (check(tenant), null);
    const checked = tenant.then(check);
    this.#list.require(checked);
    return checked;
  }

  /** For `enough`, see `PrefixScope#tenantLength`. */
  #tenant(enough: number): Uint8Array | Promise<Uint8Array> {
    if (this.#fetched !== null) return this.#fetched;
    const length = this.#scope.tenantLength(enough);
    if (typeof length === 'number') return this.#prefix.subarray(0, length);
    this.#fetched = length.then((end) => this.#prefix.subarray(0, end));
    // The call that asked may be refused for another reason.
    this.#fetched.catch(() => undefined);
    return this.#fetched;
  }

  #show(key: Uint8Array): string {
    return shownPrefix(this.#scope.keyed, key);
  }

  #refusal(prefix: Uint8Array, action: string, row: Uint8Array): Error {
    return new WrongRegionException(
      `A transaction on the prefix ${this.#show(prefix)} of table ${this.name} cannot ${action} ${this.#show(row)}, which is outside that prefix: use db.transact`,
    );
  }
}

/** Withholds a result until its row has passed. The read itself keeps its place among the writes. */
const whenChecked = <T>(checked: Promise<void> | null, result: T | Promise<T>): T | Promise<T> =>
  checked === null ? result : afterBoth(checked, result);

const afterBoth = <T>(checked: Promise<void>, result: T | Promise<T>): Promise<T> =>
  Promise.all([checked, result]).then(([, value]) => value);

const startsWith = (row: Uint8Array, prefix: Uint8Array): boolean =>
  row.length >= prefix.length &&
  compareRanges(row, 0, prefix.length, prefix, 0, prefix.length) === 0;
