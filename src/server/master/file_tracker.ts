/**
 * The store file tracker attribute. Cellar tracks store files in its manifest whatever the attribute
 * says, but accepts and refuses changes of it as HBase does, so that a migration script that passes
 * here passes there. HBase: StoreFileTrackerValidationUtils, ModifyStoreFileTrackerProcedure.
 */
import { DoNotRetryIOException, TableNotEnabledException } from '../../base/model/index.ts';
import type { FamilySchema, TableSchema } from '../../base/model/index.ts';

/** HBase's master sets this in every new table. */
export const FILE_TRACKER = 'hbase.store.file-tracker.impl';
const SOURCE = 'hbase.store.file-tracker.migration.src.impl';
const DESTINATION = 'hbase.store.file-tracker.migration.dst.impl';

const MIGRATION = 'MIGRATION';
const PACKAGE = 'org.apache.hadoop.hbase.regionserver.storefiletracker.';
const NAMES_BY_CLASS: ReadonlyMap<string, string> = new Map([
  [`${PACKAGE}DefaultStoreFileTracker`, 'DEFAULT'],
  [`${PACKAGE}FileBasedStoreFileTracker`, 'FILE'],
  [`${PACKAGE}MigrationStoreFileTracker`, MIGRATION],
]);

/** The settings in effect for one family. `source` and `destination` matter in a migration only. */
interface Tracking {
  readonly tracker: string;
  readonly source: string;
  readonly destination: string;
}

const nameOf = (text: string): string => NAMES_BY_CLASS.get(text) ?? text.toUpperCase();

const isFinal = (name: string): boolean => name === 'DEFAULT' || name === 'FILE';

function trackingOf(table: TableSchema, family: FamilySchema | null): Tracking {
  const settings = {
    ...table.configuration,
    ...table.attributes,
    ...family?.configuration,
    ...family?.attributes,
  };
  return {
    tracker: nameOf(settings[FILE_TRACKER] ?? '') || 'DEFAULT',
    source: nameOf(settings[SOURCE] ?? ''),
    destination: nameOf(settings[DESTINATION] ?? ''),
  };
}

/**
 * Checks the trackers of a descriptor that replaces `old`, which is null for a new table. Throws
 * DoNotRetryIOException, or TableNotEnabledException when a disabled table ends a migration.
 */
export function checkTrackers(
  old: { readonly schema: TableSchema; readonly enabled: boolean } | null,
  next: TableSchema,
): void {
  for (const family of next.families) {
    const before = old?.schema.families.find(({ name }) => name === family.name);
    const from = old === null || before === undefined ? null : trackingOf(old.schema, before);
    const to = trackingOf(next, family);
    if (from?.tracker === MIGRATION && to.tracker !== MIGRATION && old?.enabled === false) {
      throw new TableNotEnabledException(
        `Cannot end the store file tracker migration of ${next.name} while it is disabled`,
      );
    }
    const refusal = refusalOf(from, to);
    if (refusal === null) continue;
    throw new DoNotRetryIOException(
      `Cannot use store file tracker ${to.tracker} for family ${family.name} of table ${next.name}: ${refusal}`,
    );
  }
}

/** Returns why the change is refused, or null. `from` is null for a new family. */
function refusalOf(from: Tracking | null, to: Tracking): string | null {
  if (from === null) return isFinal(to.tracker) ? null : 'a new family uses DEFAULT or FILE';
  if (from.tracker === MIGRATION) {
    const goesOn = to.source === from.source && to.destination === from.destination;
    const isAllowed = to.tracker === MIGRATION ? goesOn : to.tracker === from.destination;
    return isAllowed ? null : `finish the migration to ${from.destination} first`;
  }
  if (to.tracker === from.tracker) return null;
  if (to.tracker !== MIGRATION) return `change from ${from.tracker} to ${MIGRATION} first`;
  if (to.source !== from.tracker) return `${SOURCE} must be ${from.tracker}`;
  const isOther = isFinal(to.destination) && to.destination !== to.source;
  return isOther ? null : `${DESTINATION} must be DEFAULT or FILE, and differ from the source`;
}

/**
 * Returns the settings that move the table, or one family, to the tracker; a null value removes a
 * setting. Returns null if it is in use already. Throws DoNotRetryIOException for an unknown tracker.
 */
export function trackerChange(
  table: TableSchema,
  family: FamilySchema | null,
  tracker: string,
): Readonly<Record<string, string | null>> | null {
  if (!isFinal(nameOf(tracker))) {
    throw new DoNotRetryIOException(
      `Cannot change the store file tracker of ${table.name} to ${tracker}: use DEFAULT or FILE`,
    );
  }
  if (trackingOf(table, family).tracker === nameOf(tracker)) return null;
  return { [FILE_TRACKER]: tracker, [SOURCE]: null, [DESTINATION]: null };
}
