/** The read-only table of a pinned snapshot, on every connection that has pins. */
import { markSelf } from '../../io/index.ts';
import { Mistakes } from '../model/index.ts';
import type { ReadOptions, SnapshotTable } from '../model/index.ts';
import { checkExplainTarget } from './reads.ts';
import { withSummary } from './summary.ts';
import { BackendTable, type OwnTable } from './table.ts';
import type { TableBackend } from './table_backend.ts';

/** Returns the options with the pin's TSO as the default of `asOf`. Throws once the pin has ended. */
type AsOfPin = <T extends ReadOptions>(options: T | undefined) => T;

export class PinnedTable implements SnapshotTable {
  static {
    withSummary(this.prototype, 'Table', ({ name }) => ({ name }));
  }

  readonly name: string;
  /** Only an embedded store's pin has it. */
  declare readonly getSync: SnapshotTable['getSync'];
  readonly #table: OwnTable<BackendTable, TableBackend>;
  readonly #asOf: AsOfPin;

  constructor(backend: TableBackend, asOf: AsOfPin) {
    markSelf(this);
    this.name = backend.name;
    this.#table = BackendTable.over(backend);
    this.#asOf = asOf;
    if (backend.getSync !== undefined)
      this.getSync = (row, options) => this.#table.getSync(row, asOf(options));
  }

  /** As `BackendTable.own`, for a pin's table. Its backend only folds. Returns null for any other. */
  static own(table: object): OwnTable<SnapshotTable> | null {
    if (!(#table in table)) return null;
    const [{ backend }, asOf] = [table.#table, table.#asOf];
    const fold: TableBackend['fold'] = async (options, spec) => backend.fold!(asOf(options), spec);
    const own = { backend: { fold }, mistakes: Mistakes.IGNORED };
    return Object.assign(new PinnedTable(backend, asOf), own);
  }

  readonly get: SnapshotTable['get'] = async (row, options) =>
    this.#table.get(row, this.#asOf(options));

  readonly getMany: SnapshotTable['getMany'] = async (rows, options) =>
    this.#table.getMany(rows, this.#asOf(options));

  readonly exists: SnapshotTable['exists'] = async (row, options) =>
    this.#table.exists(row, this.#asOf(options));

  readonly scan: SnapshotTable['scan'] = (options) => this.#table.scan(this.#asOf(options));

  readonly count: SnapshotTable['count'] = async (options) =>
    this.#table.count(this.#asOf(options));

  readonly explain: SnapshotTable['explain'] = async (given) => {
    const target = checkExplainTarget(given);
    if ('scan' in target) return this.#table.explain({ scan: this.#asOf(target.scan) });
    return this.#table.explain({ get: target.get, options: this.#asOf(target.options) });
  };
}
