/** Reads through an index for the tools, which have a table's saved types but not its declaration. */
import type { OwnTable } from '../../base/calls/index.ts';
import { toError } from '../../io/index.ts';
import { IllegalArgumentException, encodeShown, splitParts } from '../../base/model/index.ts';
import type {
  IndexEntries,
  PortableConnection,
  Result,
  ScanOptions,
  Scanner,
} from '../../base/model/index.ts';
import type { Page } from '../types/index.ts';
import { countSpecOf } from '../../base/model/fold_spec.ts';
import { countOf } from '../types/groups.ts';
import { refuseUnsetPrefix } from '../../base/calls/reads.ts';
import { rowFilterOf } from '../value_filters.ts';
import { rangeOf } from './index_range.ts';
import { foldIndex, openReads, readIndexPage, scanIndex, type IndexQuery } from './index_view.ts';
import { KnownIndexes } from './known_indexes.ts';
import { ownTable } from '../own_table.ts';

/** A range whose bounds are the first values of the index, written as `[ada, 7]`. */
export type UntypedRange = Pick<
  ScanOptions,
  | 'startInclusive'
  | 'stopInclusive'
  | 'reversed'
  | 'limit'
  | 'filter'
  | 'versions'
  | 'asOf'
  | 'signal'
> &
  Partial<Record<'prefix' | 'start' | 'stop', string | undefined>>;

/** Methods throw IllegalArgumentException, IndexNotReadyException, and as a scan does. */
export class UntypedIndex {
  readonly #table: OwnTable;
  readonly #known: KnownIndexes;
  readonly #name: string;

  static async open(db: PortableConnection, table: string, name: string): Promise<UntypedIndex> {
    const known = KnownIndexes.of(db, table, await db.admin.describeTable(table));
    return new UntypedIndex(ownTable(db, table) as OwnTable, known, name);
  }

  private constructor(table: OwnTable, known: KnownIndexes, name: string) {
    this.#table = table;
    this.#known = known;
    this.#name = name;
  }

  /** Returns the whole rows of the records in the range. */
  scan(range: UntypedRange): Scanner {
    return scanIndex(this.#table, this.#known, this.#name, this.#query(range));
  }

  /** Returns the number of rows that `scan` would return. */
  async count(range: UntypedRange): Promise<number> {
    const query = this.#query(range);
    return countOf(await foldIndex(this.#table, this.#known, this.#name, query, countSpecOf([])));
  }

  /** Returns a page, which ends at the limit or with the record that reaches `bytesMax`. */
  page(
    given: UntypedRange & { readonly cursor: string | undefined },
    bytesMax: number,
  ): Promise<Page<Result>> {
    const { plan, range, asOf } = this.#query(given);
    return this.#known.use(this.#name, async (entries) => {
      const reads = await openReads(this.#table, asOf);
      return readIndexPage(
        reads,
        entries,
        { plan, range },
        given.cursor,
        (row) => row,
        bytesMax,
      ).finally(() => reads.release());
    });
  }

  #query({ filter, versions, asOf, ...bounds }: UntypedRange): IndexQuery {
    // The check of an entry needs the record's values.
    if (filter !== undefined && rowFilterOf(filter) === null)
      throw new IllegalArgumentException('With an index, a filter must pass or drop whole rows');
    const entries = this.#known.entriesOf(this.#name);
    const options = { ...(filter && { filter }), ...(versions && { versions }) } as ScanOptions;
    refuseUnsetPrefix(bounds);
    const [prefix, start, stop] = [bounds.prefix, bounds.start, bounds.stop].map((text) =>
      text === undefined ? undefined : parseValues(entries, text),
    );
    const range = rangeOf(entries, { ...bounds, prefix, start, stop });
    return { plan: { options, decoder: { keeps: null } }, range, asOf };
  }
}

function parseValues({ index, columns }: IndexEntries, text: string): Uint8Array[] {
  try {
    const words = splitParts(text);
    if (words.length > columns.length) throw new RangeError(`it has ${columns.length} field(s)`);
    return words.map((word, i) => encodeShown(word, columns[i]!.type));
  } catch (cause) {
    const reason = toError(cause).message;
    throw new IllegalArgumentException(`${text} does not fit index ${index.name}: ${reason}`, {
      cause,
    });
  }
}
