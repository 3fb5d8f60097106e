/** Reads the --prefix, --start and --stop of an export as `scan` does, by the key of each table. */
import { compareBytes, fromStringBinary } from '../../base/cell/index.ts';
import { SYSTEM_NAMESPACE, parseTableName } from '../../base/model/index.ts';
import { UsageError, type CliContext } from '../runtime/context.ts';
import { TableTypes } from './table_types.ts';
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
  const names = tables ?? (await listTables(target));
  for (const table of names) {
    const types = await TableTypes.read(context, target, table, flags.prefix);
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

async function listTables(target: Target): Promise<string[]> {
  const names =
    target.kind === 'http'
      ? ((await target.api.get('/api/tables'))['tables'] as { name: string }[]).map(
          ({ name }) => name,
        )
      : await target.store.admin.listTables();
  return names.filter((name) => parseTableName(name).namespace !== SYSTEM_NAMESPACE);
}
