/**
 * `BaseFilter` and the helpers that all filters share. The filter interface and its return codes
 * are re-exported from `base/model`.
 */
import type { CellView, SeekKey } from '../cell/index.ts';
import { FILTER_INCLUDE, FILTER_INCLUDE_AND_SEEK_NEXT_ROW } from '../model/index.ts';
import type { CellFilter, FilterCode, RowCells } from '../model/index.ts';

export {
  FILTER_INCLUDE,
  FILTER_INCLUDE_AND_NEXT_COL,
  FILTER_INCLUDE_AND_SEEK_NEXT_ROW,
  FILTER_NEXT_COL,
  FILTER_NEXT_ROW,
  FILTER_SEEK_NEXT_USING_HINT,
  FILTER_SKIP,
} from '../model/index.ts';
export type {
  CellFilter,
  FilterCode,
  FilterContext,
  FilterMaker,
  RowCells,
} from '../model/index.ts';

/** Whether the code keeps the cell. */
export function isIncluded(code: FilterCode): boolean {
  return code <= FILTER_INCLUDE_AND_SEEK_NEXT_ROW;
}

/** Whether a filter needs the family to decide on a row. */
export const needsFamily = (filter: CellFilter, family: Uint8Array): boolean =>
  filter.isFamilyEssential?.(family) ?? true;

/* eslint-disable @typescript-eslint/no-unused-vars -- the parameters are for those who override */
/**
 * A filter that passes everything, like HBase's FilterBase. To write your own filter, extend it and
 * override the methods that you need.
 */
export abstract class BaseFilter implements CellFilter {
  /**
   * Whether a MUST_PASS_ALL list asks this filter for a hint even if another filter has dropped the
   * cell (HBase: HintingFilter).
   */
  readonly isHinting: boolean = false;
  /**
   * Whether the cells of one row affect the filter's decisions on later rows. Such a filter is also
   * shown the cells of rows that were dropped by their key, as in HBase
   * (RegionScannerImpl#nextRow).
   */
  readonly isLasting: boolean = false;
  /** Returns the extra work since the last call, in cells. Only the outermost filter is asked. */
  takeWork?(): number;

  reset(): void {
    // Without state of a row there is nothing to do.
  }

  filterAllRemaining(): boolean {
    return false;
  }

  filterRowKey(_firstCell: CellView): boolean {
    return this.filterAllRemaining();
  }

  filterCell(_cell: CellView): FilterCode {
    return FILTER_INCLUDE;
  }

  transformCell(cell: CellView): CellView {
    return cell;
  }

  nextCellHint(_cell: CellView): SeekKey | null {
    return null;
  }

  hasFilterRow(): boolean {
    return false;
  }

  isFamilyEssential(_family: Uint8Array): boolean {
    return true;
  }

  filterRowCells(_row: RowCells): void {
    // Keeps them all.
  }

  filterRow(): boolean {
    return false;
  }
}
