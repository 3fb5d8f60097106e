/** The live tables of an open store, by name and by id. After recovery only installs change it. */
import { invariant } from '../../../io/index.ts';
import {
  DoNotRetryIOException,
  TableNotEnabledException,
  TableNotFoundException,
  canonicalTableName,
  isHiddenTable,
} from '../../../base/model/index.ts';
import { loadTable } from './load_versions.ts';
import type { VersionSources } from './load_versions.ts';
import type { TableState } from './table_state.ts';

export class Catalog {
  /** Grows when a table is added, removed, altered, enabled or disabled. */
  version = 0;
  readonly #tables = new Map<string, TableState>();
  readonly #byId = new Map<number, TableState>();
  /** Canonical names by the spelling that callers use. */
  readonly #canonical = new Map<string, string>();

  /** Loads every live table. */
  load(sources: VersionSources): void {
    for (const record of sources.manifest.all('table')) {
      if (record.droppedTso === null) this.add(loadTable(sources, record));
    }
  }

  add(table: TableState): void {
    invariant(!this.#tables.has(keyOf(table.name)), 'a new table has a free name', table.id);
    this.#tables.set(keyOf(table.name), table);
    this.version++;
    this.#byId.set(table.id, table);
  }

  remove(table: TableState): void {
    const key = keyOf(table.name);
    invariant(this.#tables.get(key) === table, 'a removed table is in the catalog', table.id);
    this.version++;
    this.#byId.delete(table.id);
    this.#tables.delete(key);
  }

  /** The number of user tables. */
  get tableCount(): number {
    let count = 0;
    for (const { name } of this.#tables.values()) if (!isHiddenTable(name)) count++;
    return count;
  }

  /** In no particular order. */
  tables(): IterableIterator<TableState> {
    return this.#tables.values();
  }

  /** As `tables`, without the hidden system tables. */
  userTables(): TableState[] {
    return [...this.#tables.values()].filter(({ name }) => !isHiddenTable(name));
  }

  byId(id: number): TableState | undefined {
    return this.#byId.get(id);
  }

  find(name: string): TableState | undefined {
    const found = this.#tables.get(name);
    return (
      found ??
      (String(name).startsWith('\0') ? undefined : this.#tables.get(this.#canonicalOf(name)))
    );
  }

  /** Throws TableNotFoundException. */
  get(name: string): TableState {
    const table = this.find(name);
    if (table === undefined) throw new TableNotFoundException(`Table '${name}' was not found`);
    return table;
  }

  /** A table that serves reads and writes; throws TableNotFoundException or TableNotEnabledException. */
  enabled(name: string): TableState {
    const table = this.get(name);
    if (!table.enabled) throw new TableNotEnabledException(`Table ${table.name} is disabled`);
    return table;
  }

  /** As `enabled`; throws DoNotRetryIOException for a table with READONLY. */
  writable(name: string): TableState {
    const table = this.enabled(name);
    if (table.settings.readOnly) {
      throw new DoNotRetryIOException(`Table ${table.name} is read only`, { table: table.name });
    }
    return table;
  }

  #canonicalOf(name: string): string {
    let canonical = this.#canonical.get(name);
    if (canonical === undefined) {
      canonical = canonicalTableName(name);
      if (this.#canonical.size > 1024) this.#canonical.clear();
      this.#canonical.set(name, canonical);
    }
    return canonical;
  }
}

/** Returns the lookup name of a system table. No user table can have such a name. */
export const hiddenName = (name: string): string => `\0${name}`;

/** Returns the name. Throws TableNotFoundException if it names a system table. */
export function checkUserTable(name: string): string {
  if (isHiddenTable(name)) throw new TableNotFoundException(`Table '${name}' was not found`);
  return name;
}

const keyOf = (name: string): string => (isHiddenTable(name) ? hiddenName(name) : name);
