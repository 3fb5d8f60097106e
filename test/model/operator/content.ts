/** What a store holds, as plain values: read from a store, and compared. */
import type { StoreConnection } from '../../../src/embedded/index.ts';

export interface Table {
  families: string[];
  isEnabled: boolean;
  /** The value of each `row family`; every cell has the qualifier q. */
  cells: Map<string, string>;
}

export type Content = Map<string, Table>;

export interface Difference {
  readonly table: string;
  /** Null if the table or its families differ. */
  readonly row: string | null;
  readonly family: string | null;
  readonly expected: string | undefined;
  readonly found: string | undefined;
}

/** Enables the tables that it must read, so it is for a copy of the machine. */
export async function readContent(db: StoreConnection) {
  const content: Content = new Map();
  for (const name of await db.admin.listTables()) {
    const { families, enabled } = await db.admin.describeTable(name);
    if (!enabled) await db.admin.enableTable(name);
    const cells = new Map<string, string>();
    for await (const row of db.table(name).scan()) {
      for (const { family, value } of row.cells) {
        cells.set(`${row.rowText} ${family}`, Buffer.from(value).toString());
      }
    }
    content.set(name, { families: families.map((one) => one.name), isEnabled: enabled, cells });
  }
  return content;
}

/** Compares tables, families and cells, but not whether a table is enabled. */
export function differences(expected: Content, found: Content) {
  const list: Difference[] = [];
  for (const table of new Set([...expected.keys(), ...found.keys()])) {
    const [want, have] = [expected.get(table), found.get(table)];
    const [wanted, had] = [want, have].map((one) => one?.families.toSorted().join());
    if (wanted !== had) list.push({ table, row: null, family: null, expected: wanted, found: had });
    for (const key of new Set([...(want?.cells.keys() ?? []), ...(have?.cells.keys() ?? [])])) {
      const [row, family] = key.split(' ') as [string, string];
      const cell = { expected: want?.cells.get(key), found: have?.cells.get(key) };
      if (cell.expected !== cell.found) list.push({ table, row, family, ...cell });
    }
  }
  return list;
}

export const describe = (list: readonly Difference[]) =>
  list
    .slice(0, 6)
    .map(({ table, row, family, expected, found }) => {
      const place = row === null ? `table ${table}` : `${table} ${row} ${family}`;
      return `${place} is ${found ?? 'absent'}, not ${expected ?? 'absent'}`;
    })
    .join('; ');

/** Returns a copy with the tables that `keeps` accepts. */
export const filtered = (content: Content, keeps: (name: string) => boolean): Content =>
  structuredClone(new Map([...content].filter(([name]) => keeps(name))));

/** Returns a copy of `content` in which the tables of `over` replace those of their names. */
export const overlaid = (content: Content, over: Content): Content =>
  structuredClone(new Map([...content, ...over]));
