/** The types that a command's table has saved, and the rows and values that are given in them. */
import type { CopiedIndexes, ExpiryRule } from '../../records/index.ts';
import { fromStringBinary } from '../../base/cell/index.ts';
import type { RemoteConnection } from '../../client/index.ts';
import { RecordCheck, checkKey, openToolTable, readExpiryRule } from '../../records/index.ts';
import { StoreException } from '../../io/index.ts';
import {
  codecs,
  columnName,
  encodeShown,
  familyOfName,
  fieldTypeIn,
  hasCodecs,
  isOnlyEscapes,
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
  FieldType,
  KeyRole,
  SavedTypes,
  TypesHolder,
} from '../../base/model/index.ts';
import type { IndexHolder, PortableTable, ScanOptions } from '../../base/model/index.ts';
import { parseExactJson } from '../../base/text/index.ts';
import { parseColumn } from '../options/arguments.ts';
import { findQualified, withConditions } from '../options/where.ts';
import { UsageError, type CliContext, type TargetConnection } from '../runtime/context.ts';
import type { Target } from './target.ts';

/** HBase serves rows without its master, which has the descriptors. */
const MASTER_TIMEOUT_MS = 5000;

export const isInBrackets = (text: string): boolean => /^\[.*\]$/s.test(text);

/** The words of a command line that name rows. */
export type RowWords = { readonly [Role in KeyRole]?: string | undefined };

export class TableTypes {
  readonly saved: SavedTypes;
  readonly #context: CliContext;
  /** The reason why the types are unknown for now. */
  readonly #failure: Error | null;
  readonly #table: IndexHolder | null;
  /** The roles whose word has neither brackets nor an escape, and begins a stored row. */
  readonly #asStored = new Set<KeyRole>();

  constructor(context: CliContext, table: TypesHolder | null, failure: Error | null = null) {
    this.saved = readSavedTypes(table);
    this.#context = context;
    this.#failure = failure;
    this.#table = table;
  }

  /**
   * Returns no types for a table that cannot be described: the command reports its own failure.
   * One of `words` stays bytes if a row begins with them, as one of another form than the key may.
   */
  static async read(
    context: CliContext,
    source: Target | TargetConnection,
    table: string,
    words: RowWords = {},
  ): Promise<TableTypes> {
    try {
      const types = new TableTypes(context, await describe(source, table));
      for (const role of ['row', 'prefix', 'start', 'stop'] as const) {
        const word = words[role];
        if (types.saved.key === null || word === undefined || /^$|^\[|\\x/.test(word)) continue;
        if (await hasRows(source, table, word)) types.#asStored.add(role);
      }
      return types;
    } catch (error) {
      if (!(error instanceof StoreException)) throw error;
      return new TableTypes(context, null, error.code === 'TableNotFoundException' ? null : error);
    }
  }

  /**
   * Returns the bytes of a row, a prefix or a bound. Throws UsageError for a wrong part, and for a
   * word without brackets or `\xNN` that is no key and begins no row.
   */
  readonly row = (text: string, role: KeyRole = 'row', sides?: BoundSides): Uint8Array => {
    const { key } = this.saved;
    if (this.#failure !== null && isInBrackets(text)) throw this.#failure;
    if (key === null) return fromStringBinary(text);
    const isKey = !text.startsWith('[') && key.show(fromStringBinary(text)) !== null;
    // Every key begins with a type's byte, which may be a digit: '4' is no row, but begins them all.
    const isStored = this.#asStored.has(role) && (role !== 'row' || key.namesParts(text, 'prefix'));
    if (isKey || isStored) return fromStringBinary(text);
    if (!key.namesParts(text, role) && !text.includes('\\x')) {
      throw new UsageError(
        `'${text}' is not a key of this table: give its parts in brackets, ${key.name}. If you mean these bytes, write one of them as \\xNN`,
      );
    }
    try {
      return key.parse(text, role, sides);
    } catch (cause) {
      throw new UsageError((cause as Error).message, { cause });
    }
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
    // A user of HBase may be allowed to write a table, but not to read it.
    if (types.saved.key === null || (await hasRows(store, table, text).catch(() => false)))
      return null;
    return types.row(text, role, sides);
  }

  /**
   * Returns `family:qualifier` for the name of a field that no family has, and any other word as it
   * is. Throws UsageError if fields of several families have the name.
   */
  readonly column = (word: string): string => {
    if (word.includes(':') || this.#table?.families.some(({ name }) => name === word)) return word;
    const found = findQualified(word, [...this.saved.fields.keys()]);
    if (found.length > 1) throw new UsageError(`${word} may be ${found.join(' or ')}`);
    return found.length === 0 ? word : `${familyOfName(found[0]!)}:${word}`;
  };

  /**
   * Returns a cell of `put`. A number, boolean or date is encoded by its column's type, and so is the
   * value of any field that is given by its name, unless it is written as `\xNN`.
   * Throws UsageError or IllegalArgumentException if the table's program could not read the cell.
   */
  cell(row: Uint8Array, word: string, text: string): CellInput {
    const column = this.column(word);
    const isByName = column !== word;
    const { family, qualifier } = splitColumn(parseColumn(column));
    const name = columnName(family, qualifier);
    const type = text.includes('\\x') ? undefined : sizedTypeIn(this.saved, name);
    let value: Uint8Array;
    try {
      if (type !== undefined) value = encodeShown(text, type);
      else if (isByName) value = encodeUnsized(text, fieldTypeIn(this.saved, name) ?? 'binary');
      else value = fromStringBinary(text);
    } catch (cause) {
      const remedy = type === undefined ? '' : '; if you mean bytes, write them as \\xNN';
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
    return this.#table !== null ? withConditions(scan, conditions, saved) : scan;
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

/** Returns the bytes of a value that is no number, boolean or date. Throws if it is not of the type. */
function encodeUnsized(text: string, type: FieldType): Uint8Array {
  if (type === 'msgpack' && !isOnlyEscapes(text))
    return codecs.msgpack().encode(parseExactJson(text, 'refuse'));
  return type === 'hex' && !isOnlyEscapes(text) ? encodeShown(text, type) : fromStringBinary(text);
}

/** As `readParts`, for the row at which a table, or a region of that name, is split. */
export async function splitPoint(
  context: CliContext,
  store: TargetConnection,
  target: string,
  text: string,
): Promise<Uint8Array | null> {
  if (!isInBrackets(text)) return null;
  const region = (await store.regions()).find(
    ({ encodedName, name }) => target === encodedName || target === Buffer.from(name).toString(),
  );
  return TableTypes.readParts(context, store, region?.table ?? target, text, 'prefix');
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

async function hasRows(
  source: Target | TargetConnection,
  table: string,
  prefix: string,
): Promise<boolean> {
  if ('admin' in source) return (await source.table(table).count({ prefix, limit: 1 })) > 0;
  if (source.kind !== 'http') return hasRows(source.store, table, prefix);
  const path = `/api/tables/${encodeURIComponent(table)}/rows`;
  const page = await source.api.get(`${path}?limit=1&prefix=${encodeURIComponent(prefix)}`);
  return (page['rows'] as unknown[]).length > 0;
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
