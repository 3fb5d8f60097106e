/** Reads the row of a checkAndMutate whose condition is a filter. */
import { equalBytes, mapKeyOf, timestampAt } from '../../../base/cell/index.ts';
import { rowConditionOf } from '../../../base/filter/index.ts';
import type { ColumnCondition } from '../../../base/filter/index.ts';
import { CHECKED, invariant } from '../../../io/index.ts';
import { PACKED_CELL_HEADER } from '../../../base/model/index.ts';
import type { ReadSpec, Result } from '../../../base/model/index.ts';
import { selectFamily } from '../../../storage/region/index.ts';
import type { Region } from '../../../storage/region/index.ts';
import type { ReadableTable } from '../state/past_tables.ts';
import type { Reads } from './reads.ts';
import type { Steps } from './steps.ts';

/**
 * Returns the timestamp of the first cell that `Reads#appliedRow` gives, or null for none. A
 * `RowCondition` on one family, as that of a typed `update`, is tested on an unfiltered read.
 */
export function* readCheckedRow(
  reads: Pick<Reads, 'appliedRow'>,
  table: ReadableTable,
  region: Region,
  row: Uint8Array,
  spec: ReadSpec,
): Steps<bigint | null> {
  const condition = spec.filter === null ? null : rowConditionOf(spec.filter);
  const only = condition?.onlyFamily;
  const store = only && region.stores.find(({ settings }) => equalBytes(settings.nameBytes, only));
  const selected = store && selectFamily(spec, store.settings.name);
  if (!selected) return firstTimestamp(yield* reads.appliedRow(table, region, row, spec));
  const found = yield* reads.appliedRow(table, region, row, {
    ...spec,
    families: [selected],
    filter: null,
  });
  const passes = found !== null && condition.columns.every((one) => holdsIn(found, one));
  const ts = passes ? firstTimestamp(found) : null;
  if (CHECKED) {
    const filtered = yield* reads.appliedRow(table, region, row, spec);
    invariant(ts === (filtered?.cells[0]!.ts ?? null), 'a condition decides as its filter does');
  }
  return ts;
}

function holdsIn(row: Result, { family, qualifier, test, ifAbsent }: ColumnCondition): boolean {
  const value = row.value([mapKeyOf(family), qualifier]);
  return value === null ? ifAbsent : (test?.holds(value, 0, value.length) ?? true);
}

/** `Result#cells` would decode the whole row. */
const firstTimestamp = (row: Result | null): bigint | null =>
  row && row.packedWords.getBigInt64(timestampAt(row.packedIn, row.packedAt + PACKED_CELL_HEADER));
