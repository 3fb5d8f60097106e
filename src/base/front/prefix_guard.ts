/**
 * Holds `table.transact` to its target, on the caller's side. With `{ prefix }`, every other row and
 * bound is refused. A bare prefix reaches its whole region, and only reports a probable mistake.
 */
import { afterPrefix, compareBytes, compareRanges } from '../cell/index.ts';
import { Mistakes, WrongRegionException } from '../model/index.ts';
import type { MistakeCode, ReadSpec, Result, ScanSpec } from '../model/index.ts';
import { groupLengthOf } from '../model/descriptors/split_policy.ts';
import type { SplitGroups } from '../model/descriptors/split_policy.ts';
import { justAfter } from '../model/read_spec.ts';
import type { RankedRecord } from '../model/records/record_encoder.ts';
import { shownPrefix } from '../model/shown_keys.ts';
import { isInRegion } from '../mutation/index.ts';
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
  const { target, covers } = scope;
  if ('region' in target || (covers === 'region' && mistakes === Mistakes.IGNORED)) return null;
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
  #hasWarned = false;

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
    this.#checkRow(row);
    return this.#backend.get(row, spec, mayBorrow);
  }

  exists(row: Uint8Array, spec: ReadSpec): boolean | Promise<boolean> {
    this.#checkRow(row);
    return existsIn(this.#backend, row, spec);
  }

  isRecord(row: Uint8Array, test: RecordTest): boolean | Promise<boolean> {
    this.#checkRow(row);
    return findsRecord(this.#backend, row, test);
  }

  scan(spec: ScanSpec): Promise<Result[]> {
    return this.#backend.scan(this.checkScan(spec));
  }

  checkWrite(mutation: CallerMutation): void {
    this.#checkRow(mutation.row);
    this.#backend.checkWrite(mutation);
  }

  prepareRecord(row: Uint8Array, record: RankedRecord): (() => void) | null {
    this.#checkRow(row);
    return this.#backend.prepareRecord?.(row, record) ?? null;
  }

  write(mutation: CallerMutation): void {
    this.#backend.write(mutation);
  }

  replace(replacement: Replacement): void | Promise<void> {
    return this.#backend.replace(replacement);
  }

  change(mutation: CallerMutation): Uint8Array[] | Promise<Uint8Array[]> {
    return this.#backend.change(mutation);
  }

  /** Reports a prefix that the table's split policy may cut. */
  checkPolicy(): void {
    const prefix = this.#prefix;
    this.#reportIf(
      (groups) => groupLengthOf(groups, prefix) === null,
      'CELLAR_SPLITTABLE_PREFIX',
      () => `The split policy of table ${this.name} may cut the prefix ${this.#show(prefix)}`,
    );
  }

  /** Returns the scan that is to run. Throws WrongRegionException for a bound outside `{ prefix }`. */
  checkScan(spec: ScanSpec): ScanSpec {
    const prefix = this.#prefix;
    if (this.#scope.covers === 'region') {
      const { from, to, limit } = spec;
      const isEmpty = limit === 0 || (to.length > 0 && compareBytes(from, to) >= 0);
      if (!isEmpty && !isRangeOf(prefix, spec))
        this.#reportOutside('scans beyond it', (group) => !isRangeOf(group, spec));
      return spec;
    }
    const from = spec.from.length > 0 ? spec.from : prefix;
    let to = spec.to.length > 0 ? spec.to : afterPrefix(prefix);
    // A typed table omits the final zero of an upper bound.
    if (to.length === prefix.length - 1 && compareBytes(justAfter(to), prefix) === 0) to = prefix;
    if (!startsWith(from, prefix)) throw this.#refusal('scan from', from);
    if (!isRangeOf(prefix, { from, to }) || (to.length > 0 && compareBytes(to, prefix) < 0))
      throw this.#refusal('scan up to', to);
    return { ...spec, from, to };
  }

  #checkRow(row: Uint8Array): void {
    if (!startsWith(row, this.#prefix)) this.#onOtherRow(row);
  }

  #onOtherRow(row: Uint8Array): void {
    const scope = this.#scope;
    if (scope.covers !== 'region') throw this.#refusal('use row', row);
    // The backend refuses a row that a split has already taken away.
    this.#reportOutside(row, (group) => !startsWith(row, group) && isInRegion(row, scope.bounds));
  }

  /** `isOutside` gets the prefix of the rows that no split separates from the target. */
  #reportOutside(used: Uint8Array | string, isOutside: (group: Uint8Array) => boolean): void {
    const prefix = this.#prefix;
    this.#reportIf(
      (groups) => isOutside(prefix.subarray(0, groupLengthOf(groups, prefix) ?? prefix.length)),
      'CELLAR_OUTSIDE_PREFIX',
      () => {
        const what = typeof used === 'string' ? used : `uses row ${this.#show(used)}`;
        return `A transaction on the prefix ${this.#show(prefix)} of table ${this.name} ${what}, so its result depends on the table's splits`;
      },
    );
  }

  /** If the policy must be fetched, only a strict transaction waits for it, before its commit. */
  #reportIf(test: (groups: SplitGroups) => boolean, code: MistakeCode, text: () => string): void {
    const holds = !this.#hasWarned && this.#scope.testPolicy(test);
    if (holds === false) return;
    const report = (isMistake: boolean): void => {
      if (!isMistake) return;
      this.#mistakes.report(code, text(), { table: this.name });
      this.#hasWarned = true;
    };
    if (holds === true) return report(true);
    const reported = holds.then(report);
    if (this.#mistakes.isStrict) this.#list.require(reported);
    // A logger may throw, and the transaction may have ended by then.
    else reported.catch(() => undefined);
  }

  #show(key: Uint8Array): string {
    return shownPrefix(this.#scope.keyed, key);
  }

  #refusal(action: string, row: Uint8Array): Error {
    return new WrongRegionException(
      `A transaction on the prefix ${this.#show(this.#prefix)} of table ${this.name} cannot ${action} ${this.#show(row)}, which is outside that prefix: use db.transact`,
    );
  }
}

const startsWith = (row: Uint8Array, prefix: Uint8Array): boolean =>
  row.length >= prefix.length &&
  compareRanges(row, 0, prefix.length, prefix, 0, prefix.length) === 0;

/** Returns whether every row from `from` and before `to` has the prefix. An empty `to` is open. */
function isRangeOf(prefix: Uint8Array, { from, to }: Pick<ScanSpec, 'from' | 'to'>): boolean {
  if (!startsWith(from, prefix)) return false;
  const end = afterPrefix(prefix);
  return end.length === 0 || (to.length > 0 && compareBytes(to, end) <= 0);
}
