/** Decides which stores can have pages, and which columns those have. */
import { compareBytes, unescapedBytes } from '../../../base/cell/index.ts';
import {
  familyOfName,
  normalizeScan,
  readSavedTypes,
  shownTypeOf,
  sizeOfType,
} from '../../../base/model/index.ts';
import type { ScanSpec, TableSchema } from '../../../base/model/index.ts';
import { PageLayout } from '../../../base/model/page_row.ts';
import type { Store } from '../../../storage/region/index.ts';
import { COLUMNS_MAX } from './limits.ts';

/** All regions of a table share a layout, so that what is prepared for one serves the others. */
const LAYOUTS = new WeakMap<TableSchema, Map<string, PageLayout | null>>();
const SPECS = new WeakMap<PageLayout, ScanSpec>();

/** Returns the saved fields of the store's family, or an index's entries; null if it can have no pages. */
export function layoutOf(schema: TableSchema, { settings, drops }: Store): PageLayout | null {
  // With these settings, a row may also change when a cell expires that no read shows.
  if (settings.minVersions > 0 || settings.newVersionBehavior || drops.length > 0) return null;
  const layouts = LAYOUTS.getOrInsertComputed(schema, () => new Map());
  return layouts.getOrInsertComputed(settings.name, (family) => {
    if (settings.index !== undefined)
      return settings.index === 'ready' ? new PageLayout(family, null, [null]) : null;
    const fields = [...readSavedTypes(schema).fields]
      .filter(([name]) => familyOfName(name) === family)
      .map(([name, type]) => ({
        qualifier: unescapedBytes(name.slice(family.length + 1)),
        size: sizeOfType(shownTypeOf(type)),
      }))
      .sort((a, b) => compareBytes(a.qualifier, b.qualifier));
    if (fields.length === 0 || fields.length > COLUMNS_MAX) return null;
    const qualifiers = fields.map(({ qualifier }) => qualifier);
    return new PageLayout(
      family,
      qualifiers,
      fields.map(({ size }) => size),
    );
  });
}

/** Returns the read of all columns of a layout. */
export const specOf = (layout: PageLayout): ScanSpec =>
  SPECS.getOrInsertComputed(layout, ({ family, qualifiers }) =>
    normalizeScan({ columns: qualifiers?.map((one) => [family, one] as const) ?? [family] }),
  );
