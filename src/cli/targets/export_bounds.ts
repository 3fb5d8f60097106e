/** Reads the --prefix, --start, --stop and --columns of an export as `scan` does, by each table's types. */
import { compareBytes, fromStringBinary } from '../../base/cell/index.ts';
import { SYSTEM_NAMESPACE, parseTableName } from '../../base/model/index.ts';
import type { Column } from '../../base/model/index.ts';
import { parseColumn } from '../options/arguments.ts';
import { UsageError, type CliContext } from '../runtime/context.ts';
import { TableTypes, listTables } from './table_types.ts';
import type { Target } from './target.ts';

const ROLES = ['prefix', 'start', 'stop'] as const;

type Bounds<T> = { [Role in (typeof ROLES)[number]]?: T };

/**
 * Returns the bytes of the bounds for these tables (null: all). Throws UsageError for a wrong part,
 * and if the tables' keys give a bound different bytes.
 */
export async function readBounds(
  context: CliContext,
  target: Target,
  tables: readonly string[] | null,
  flags: Readonly<Bounds<string>>,
): Promise<Bounds<Uint8Array>> {
  const roles = ROLES.filter((role) => flags[role] !== undefined);
  if (roles.length === 0) return {};
  const bounds: Bounds<Uint8Array> = {};
  const names = tables ?? (await listExported(target));
  for (const table of names) {
    const types = await TableTypes.read(context, target, table);
    for (const role of roles) {
      const bytes = types.row(flags[role]!, role, {});
      if (compareBytes((bounds[role] ??= bytes), bytes) === 0) continue;
      throw new UsageError(
        `--${role} '${flags[role]}' means other bytes in table ${table} than in ${names[0]}, because their keys differ: export them separately`,
      );
    }
  }
  for (const role of roles) bounds[role] ??= fromStringBinary(flags[role]!);
  return bounds;
}

/**
 * Returns the columns for these tables (null: all). Throws UsageError if a field's name is ambiguous,
 * or is not the same column in every table.
 */
export async function readColumns(
  context: CliContext,
  target: Target,
  tables: readonly string[] | null,
  text: string | undefined,
): Promise<{ columns?: Column[] }> {
  if (text === undefined) return {};
  const words = text.split(',');
  const names = tables ?? (await listExported(target));
  let columns: string[] | undefined;
  for (const table of names) {
    const own = words.map((await TableTypes.read(context, target, table)).column);
    const first = (columns ??= own);
    const word = words.find((_, i) => own[i] !== first[i]);
    if (word === undefined) continue;
    throw new UsageError(
      `--columns ${word} means another column in table ${table} than in ${names[0]}: export them separately`,
    );
  }
  return { columns: (columns ?? words).map(parseColumn) };
}

/** Returns the tables that an export of all tables has. */
async function listExported(target: Target): Promise<string[]> {
  const names = await listTables(target);
  return names.filter((name) => parseTableName(name).namespace !== SYSTEM_NAMESPACE);
}
