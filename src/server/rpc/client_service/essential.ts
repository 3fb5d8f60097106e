/**
 * HBase reads a filter's essential families first, and the others only for rows that pass. Cellar
 * reads all at once, and needs the distinction only to refuse the reversed scans that HBase refuses
 * (ReversedRegionScannerImpl).
 */
import { toBytes } from '../../../base/cell/index.ts';
import type { FilterSpec } from '../../../base/model/index.ts';

/** HBase: Filter#isFamilyEssential. */
export function isFamilyEssential(filter: FilterSpec, family: string): boolean {
  switch (filter.type) {
    case 'SingleColumnValueFilter':
    case 'SingleColumnValueExcludeFilter': {
      if (filter.filterIfMissing !== true) return true;
      return Buffer.from(toBytes(filter.family)).toString('latin1') === family;
    }
    case 'SkipFilter':
    case 'WhileMatchFilter':
      return isFamilyEssential(filter.filter, family);
    case 'FilterList':
      return (
        filter.filters.length === 0 ||
        filter.filters.some((member) => isFamilyEssential(member, family))
      );
    default:
      return true;
  }
}
