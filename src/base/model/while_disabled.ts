/** Changes that need a disabled table, for commands that disable it themselves. */
import type { Admin } from './admin_api.ts';

/**
 * Disables the table if it is enabled, then runs `change`. If that fails, the table is enabled
 * again and the error is thrown.
 */
export async function whileDisabled(
  admin: Pick<Admin, 'isEnabled' | 'disableTable' | 'enableTable'>,
  table: string,
  change: () => Promise<void>,
): Promise<void> {
  const wasEnabled = await admin.isEnabled(table);
  if (wasEnabled) await admin.disableTable(table);
  try {
    await change();
  } catch (error) {
    // The caller needs the first error. After an unknown outcome the table may be enabled or gone.
    if (wasEnabled) await admin.enableTable(table).catch(() => undefined);
    throw error;
  }
}
