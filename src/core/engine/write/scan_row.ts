/** Reads one row with a scanner, for a write that needs raw cells, which a get does not return. */
import { END, WAIT } from '../../../base/cell/index.ts';
import type { Cell, ScanSpec } from '../../../base/model/index.ts';
import { CellBatch } from '../../../storage/region/index.ts';
import type { ReadMoment } from '../../../storage/region/index.ts';
import { COUNT_STEP } from '../read/count.ts';
import type { Reads } from '../read/reads.ts';
import type { Steps } from '../read/steps.ts';
import type { TableState } from '../state/table_state.ts';

interface TableAt {
  readonly engine: { readonly reads: Pick<Reads, 'openRegion'> };
  readonly table: TableState;
  readonly moment: ReadMoment;
}

/** Returns the cells of the one row that `spec` scans. */
export function* scanRow(
  { engine, table, moment }: TableAt,
  spec: ScanSpec,
): Steps<readonly Cell[]> {
  if (spec.families?.length === 0) return [];
  const scanner = engine.reads.openRegion(table, table.regionOf(spec.from), spec, moment)!;
  const batch = new CellBatch();
  try {
    for (;;) {
      const state = scanner.next(batch, COUNT_STEP);
      if (batch.size > 0) return batch.result(0).cells;
      if (state === END) return [];
      if (state === WAIT) yield scanner.load();
    }
  } finally {
    scanner.close();
  }
}
