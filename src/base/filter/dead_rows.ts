/**
 * As in HBase, a filter is shown the keys of deleted and expired rows until a compaction drops
 * them. A scan may seek past such rows only if that makes no difference to its filter.
 */
import type { CellFilter, FilterSpec } from '../model/index.ts';

const IGNORES_DEAD_ROWS = Symbol('ignores dead rows');
type MarkedFilter = CellFilter & { [IGNORES_DEAD_ROWS]?: true };

/** Returns false for a filter of the user's own, and for one that a dead row may end. */
export function ignoresDeadRows(filter: CellFilter): boolean {
  return IGNORES_DEAD_ROWS in filter;
}

/** Records the result of `ignoresDeadRows` on a filter that was built from a valid spec. */
export function noteDeadRowUse(filter: CellFilter, spec: FilterSpec): void {
  if (!needsDeadRows(spec, 0)) (filter as MarkedFilter)[IGNORES_DEAD_ROWS] = true;
}

function needsDeadRows(spec: FilterSpec, depth: number): boolean {
  if (spec.type === 'SkipFilter') return needsDeadRows(spec.filter, depth + 1);
  if (spec.type === 'FilterList') return spec.filters.some((one) => needsDeadRows(one, depth + 1));
  // An inner list stops asking its members once one has ended, so the row that ends it matters.
  if (spec.type === 'InclusiveStopFilter' || spec.type === 'MultiRowRangeFilter') return depth > 1;
  return ['CustomFilter', 'WhileMatchFilter', 'ColumnCountGetFilter'].includes(spec.type);
}
