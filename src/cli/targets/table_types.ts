/** The types that a command's table has saved, and the rows and values that are given in them. */
import type { CopiedIndexes, ExpiryRule } from '../../records/index.ts';
import { fromStringBinary } from '../../base/cell/index.ts';
import type { RemoteConnection } from '../../client/index.ts';
import {
  RecordCheck,
  checkKey,
  encodeText,
  openToolTable,
  readExpiryRule,
  withConditions,
} from '../../records/index.ts';
import { StoreException } from '../../io/index.ts';
import {
  columnName,
  columnOfWord,
  fieldTypeIn,
  hasCodecs,
  readIndexes,
  readSavedTypes,
  scanOfRecords,
  unreadyIndexesOf,
  sizedTypeIn,
  splitColumn,
} from '../../base/model/index.ts';
import type {
  BoundSides,
  CellInput,
  IndexHolder,
  KeyRole,
  PortableTable,
  SavedTypes,
  ScanOptions,
  TypesHolder,
} from '../../base/model/index.ts';
import { parseColumn } from '../options/arguments.ts';
import { UsageError, type CliContext, type TargetConnection } from '../runtime/context.ts';
import type { Target } from './target.ts';

/** HBase serves rows without its master, which has the descriptors. */
const MASTER_TIMEOUT_MS = 5000;

export const isInBrackets = (text: string): boolean => /^\[.*\]$/s.test(text);

/** Returns what `parse` returns. Its RangeError becomes a UsageError that begins with `start`. */
function parseUsage<T>(parse: () => T, start: string = ''): T {
  try {
    return parse();
  } catch (cause) {
    throw cause instanceof RangeError ? new UsageError(start + cause.message, { cause }) : cause;
  }
}

export class TableTypes {
  readonly saved: SavedTypes;
  readonly #context: CliContext;
  /** The reason why the types are unknown for now. */
  readonly #failure: Error | null;
  readonly #table: IndexHolder | null;

  constructor(context: CliContext, table: TypesHolder | null, failure: Error | null = null) {
    this.saved = readSavedTypes(table);
    this.#context = context;
    this.#failure = failure;
    this.#table = table;
  }

  /** Returns no types for a table that cannot be described: the command reports its own failure. */
  static async read(
    context: CliContext,
    source: Target | TargetConnection,
    table: string,
  ): Promise<TableTypes> {
    try {
      return new TableTypes(context, await describe(source, table));
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      return new TableTypes(context, null, error.code === 'TableNotFoundException' ? null : error);
    }
  }

  /** Returns the bytes of a row, a prefix or a bound. Throws UsageError where `KeyText#parse` throws. */
  readonly row = (text: string, role: KeyRole = 'row', sides?: BoundSides): Uint8Array => {
    const { key } = this.saved;
    if (this.#failure !== null && isInBrackets(text)) throw this.#failure;
    return key === null ? fromStringBinary(text) : parseUsage(() => key.parse(text, role, sides));
  };

  /**
   * Returns the bytes of a text in brackets, for a command whose scripts may give raw keys: null if
   * the table has no key of parts, or a row begins with the text. Throws UsageError for a wrong part.
   */
  static async readParts(
    context: CliContext,
    store: TargetConnection,
    table: string,
    text: string,
    role: KeyRole,
    sides?: BoundSides,
  ): Promise<Uint8Array | null> {
    if (!isInBrackets(text)) return null;
    const types = await TableTypes.read(context, store, table);
    if (types.saved.key === null) return null;
    const counting = store.table(table).count({ prefix: text, limit: 1 });
    // A user of HBase may be allowed to write a table, but not to read it.
    return (await counting.catch(() => 0)) > 0 ? null : types.row(text, role, sides);
  }

  /** As `columnOfWord`, but throws UsageError. */
  readonly column = (word: string): string => parseUsage(() => columnOfWord(this.#table, word));

  /**
   * Returns a cell of `put`. A field that is given by its name is encoded with its codec.
   * Throws UsageError or IllegalArgumentException if the table's program could not read the cell.
   */
  cell(row: Uint8Array, word: string, text: string): CellInput {
    const column = this.column(word);
    const { family, qualifier } = splitColumn(parseColumn(column));
    const name = columnName(family, qualifier);
    let value: Uint8Array;
    try {
      value = encodeText(this.saved, name, text, column !== word);
    } catch (cause) {
      const isSized = sizedTypeIn(this.saved, name) !== undefined;
      const remedy = isSized ? '; if you mean bytes, write them as \\xNN' : '';
      throw new UsageError(`column ${word}: ${(cause as Error).message}${remedy}`, { cause });
    }
    const cell = { family, qualifier, value };
    new RecordCheck(this.saved).checkValues(row, [cell]);
    return cell;
  }

  /** Throws as `cell` does if an increment or an append would ruin a field or make a wrong key. */
  checkUpdate(row: Uint8Array, column: string, operation: 'increment' | 'append to'): void {
    const { family, qualifier } = splitColumn(column);
    const type = fieldTypeIn(this.saved, columnName(family, qualifier));
    if (type === undefined) return;
    const suited = [
      'binary',
      'hex',
      'custom',
      ...(operation === 'increment' ? ['long', 'date'] : ['text']),
    ];
    if (!suited.includes(type))
      throw new UsageError(`cannot ${operation} ${column}: its type is ${type}`);
    if (this.saved.defaults.get(columnName(family, qualifier))?.some((byte) => byte !== 0))
      throw new UsageError(`cannot ${operation} ${column}: it has a default, so use put`);
    checkKey(row, this.saved, '');
  }

  get check(): RecordCheck {
    return new RecordCheck(this.saved);
  }

  /** Returns the table for writes. They keep its indexes and the expiry of its records. */
  writable(store: TargetConnection, name: string): Promise<PortableTable> {
    for (const text of unbuiltWarnings(name, unreadyIndexesOf(this.#table)))
      this.#context.warn(text);
    return openToolTable(store, name, this.#table, 'records');
  }

  get expiry(): ExpiryRule | null {
    return this.#table && readExpiryRule(this.#table);
  }

  ofRecords(scan: ScanOptions): ScanOptions {
    return this.#table === null ? scan : scanOfRecords(this.#table, scan);
  }

  /** Returns the scan with the conditions of --where. Throws as `require` and `withConditions` do. */
  where(scan: ScanOptions, conditions: readonly string[] = []): ScanOptions {
    if (conditions.length === 0) return scan;
    const saved = this.require('--where');
    if (this.#table === null) return scan;
    return parseUsage(() => withConditions(scan, conditions, saved), '--');
  }

  /** Returns the saved types for a flag that needs some. Throws UsageError, or why they are unknown. */
  require(flag: string): SavedTypes {
    if (this.#failure !== null) throw this.#failure;
    // The command reports a table that does not exist.
    if (this.#table === null || hasCodecs(this.saved) || this.saved.columns.size > 0)
      return this.saved;
    throw new UsageError(
      `${flag} cannot be used, because the table has no saved types: declare it, or use cellar types`,
    );
  }
}

/** Returns the row at which a table, or a region of that name, is split: a prefix, or as `readParts`. */
export async function splitPoint(
  context: CliContext,
  store: TargetConnection,
  target: string,
  text: string,
): Promise<Uint8Array | null> {
  const region = (await store.regions()).find(
    ({ encodedName, name }) => target === encodedName || target === Buffer.from(name).toString(),
  );
  const table = region?.table ?? target;
  return text.startsWith('[')
    ? TableTypes.readParts(context, store, table, text, 'prefix')
    : (await TableTypes.read(context, store, table)).row(text, 'prefix');
}

/** Returns a warning for each of these indexes, which are not ready. A unique one accepts duplicates. */
export const unbuiltWarnings = (table: string, indexes: readonly string[] = []): string[] =>
  indexes.map(
    (name) =>
      `index ${name} has no effect until you run declareTable or cellar index ${table} --rebuild`,
  );

/** Returns a line for each index that a copy or a repair has built. */
export const builtLines = ({ builtIndexes = [] }: CopiedIndexes): string[] =>
  builtIndexes.map((name) => `Built index ${name}`);

/** Returns a table's descriptor from any target. Throws as `describeTable` does. */
export async function describe(
  source: Target | TargetConnection,
  table: string,
): Promise<TypesHolder> {
  if ('admin' in source) {
    const remote = source as RemoteConnection;
    const store =
      remote.kind === 'hbase' ? remote.withOptions({ timeoutMs: MASTER_TIMEOUT_MS }) : source;
    return store.admin.describeTable(table);
  }
  if (source.kind !== 'http') return describe(source.store, table);
  return (await source.api.get(
    `/api/tables/${encodeURIComponent(table)}`,
  )) as unknown as TypesHolder;
}

/** Returns the names of the tables of any target. */
export async function listTables(target: Target): Promise<string[]> {
  if (target.kind !== 'http') return target.store.admin.listTables();
  const all = (await target.api.get('/api/tables'))['tables'] as { name: string }[];
  return all.map(({ name }) => name);
}

/** Returns the unique indexes of these tables, or of all, as `INDEX of table TABLE`. */
export async function uniqueIndexesOf(
  target: Target,
  tables?: readonly string[],
): Promise<string[]> {
  const found: string[] = [];
  for (const table of tables ?? (await listTables(target))) {
    // The command reports a table that does not exist.
    const described = await describe(target, table).catch(() => null);
    for (const { name, isUnique } of described === null ? [] : readIndexes(described))
      if (isUnique) found.push(`${name} of table ${table}`);
  }
  return found;
}
