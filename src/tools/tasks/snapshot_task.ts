/** Snapshots of tables as tasks, so that a running server can be asked for them. */
import type { Admin, PortableConnection, PortableSnapshot } from '../../base/model/index.ts';
import { IllegalArgumentException, isTexts } from '../../base/model/index.ts';

export type SnapshotAction =
  | { readonly create: string; readonly tables: readonly string[] }
  | { readonly list: string | null }
  | { readonly delete: string }
  /** `to`: the name of the new table, or a name for each table of the snapshot. */
  | { readonly clone: string; readonly to: string | Readonly<Record<string, string>> }
  | { readonly restore: string };

/** Runs the action. Returns the snapshots for `list`, else none. Throws what `admin` throws. */
export async function snapshotFor(
  store: PortableConnection,
  action: SnapshotAction,
): Promise<readonly PortableSnapshot[]> {
  // Apache HBase's admin takes the same arguments, and refuses a snapshot of several tables itself.
  const admin = store.admin as Admin;
  if ('list' in action) {
    return admin.listSnapshots(action.list === null ? {} : { pattern: action.list });
  }
  if ('create' in action) await admin.snapshot(action.create, action.tables);
  else if ('delete' in action) await admin.deleteSnapshot(action.delete);
  else if ('clone' in action) await admin.cloneSnapshot(action.clone, action.to);
  else await admin.restoreSnapshot(action.restore);
  return [];
}

/** Returns an action that came from outside, after a check. Throws IllegalArgumentException. */
export function snapshotActionOf(value: unknown): SnapshotAction {
  const action = (typeof value === 'object' ? value : null) as Readonly<
    Record<string, unknown>
  > | null;
  const { list, create, tables, delete: gone, clone, to, restore } = action ?? {};
  if (list === null || typeof list === 'string') return { list };
  if (typeof create === 'string' && isTexts(tables)) return { create, tables };
  if (typeof gone === 'string') return { delete: gone };
  if (typeof clone === 'string' && isTarget(to)) return { clone, to };
  if (typeof restore === 'string') return { restore };
  throw new IllegalArgumentException(
    'action is create with tables, list, delete, clone with to, or restore of a snapshot',
  );
}

const isTarget = (value: unknown): value is string | Readonly<Record<string, string>> =>
  typeof value === 'string' ||
  (typeof value === 'object' && value !== null && isTexts(Object.values(value)));
