/**
 * Writes checked reads and conditions as the arguments that a Cellar server's API takes. They are
 * plain values, which the server checks again.
 */
import { joinHalves, u64 } from '../../base/cell/index.ts';
import type { ReadRequest, ScanRequest, WriteRequest } from '../../base/calls/index.ts';
import {
  MAX_RESULT_SIZE_DEFAULT,
  READ_DEFAULT,
  STORE_LIMIT_NONE,
  withOnlyValues,
} from '../../base/model/index.ts';
import type { Nonce, ReadSpec, TimeRange, TimeRangeSpec } from '../../base/model/index.ts';
import type { CallerCondition } from '../../base/mutation/index.ts';
import { toColumnText } from '../../protocol/cellar/index.ts';
import { toFilterSpec } from '../portable_filter.ts';

type Members = Record<string, unknown>;
/** The name of a table's method, and its arguments. */
export type MethodCall = [method: string, ...args: unknown[]];

const SCALAR_OPTIONS = [
  'versions',
  'storeLimit',
  'storeOffset',
  'cacheBlocks',
  'loadColumnFamiliesOnDemand',
] as const;

/** Returns the options of a read. Throws as `toFilterSpec` does. */
export function readOptions({ spec, asOf }: ReadRequest): Members | undefined {
  if (spec === READ_DEFAULT) return undefined;
  // Only a call within the holder's own process keeps it.
  const options: Members = spec.onlyValues === true ? withOnlyValues({}) : {};
  if (spec.families !== null) {
    options['columns'] = spec.families.flatMap<unknown>(
      ({ family, qualifiers }) => qualifiers?.map((qualifier) => [family, qualifier]) ?? [family],
    );
  }
  if (!spec.timeRange.isAllTime) options['timeRange'] = rangeOf(spec.timeRange);
  if (spec.familyTimeRanges.size > 0) {
    const ranges = [...spec.familyTimeRanges].map(([family, range]) => [family, rangeOf(range)]);
    options['familyTimeRanges'] = Object.fromEntries(ranges);
  }
  for (const name of SCALAR_OPTIONS)
    if (spec[name] !== READ_DEFAULT[name]) options[name] = spec[name];
  if (spec.readUncommitted) options['isolation'] = 'READ_UNCOMMITTED';
  if (asOf !== undefined) options['asOf'] = asOf;
  if (spec.filter !== null) options['filter'] = toFilterSpec(spec.filter);
  return options;
}

const COLUMN_TEXTS = new WeakMap<ReadSpec, string>();

/** As `readOptions`, but returns a column text if the read only names columns. */
export function shortReadOptions(spec: ReadSpec): Members | string | undefined {
  const known = COLUMN_TEXTS.get(spec);
  if (known !== undefined) return known;
  const options = readOptions({ spec, asOf: undefined });
  const text = options && Object.keys(options).length === 1 ? toColumnText(spec) : null;
  if (text !== null) COLUMN_TEXTS.set(spec, text);
  return text ?? options;
}

/** Returns the options of a scan. Throws as `toFilterSpec` does. */
export function scanOptions(request: ScanRequest): Members {
  const { from, to, reversed, limit, batch, maxResultSizeBytes, raw } = request.spec;
  const options = readOptions(request)!;
  const setBound = (name: 'start' | 'stop', row: Uint8Array, isLower: boolean): void => {
    if (row.length === 0) return;
    // A bound just after a row is sent as that row: with its zero byte it may be too long for a row.
    const isAfter = row.length > 1 && row.at(-1) === 0;
    options[name] = isAfter ? row.subarray(0, -1) : row;
    options[`${name}Inclusive`] = isLower !== isAfter;
  };
  setBound(reversed ? 'stop' : 'start', from, true);
  setBound(reversed ? 'start' : 'stop', to, false);
  if (reversed) options['reversed'] = true;
  if (raw) options['raw'] = true;
  if (request.spec.changedFrom !== undefined) options['changedFrom'] = request.spec.changedFrom;
  if (request.spec.needsCompleteIndex === true) options['needsCompleteIndex'] = true;
  if (request.spec.keys !== undefined) options['keys'] = request.spec.keys;
  if (limit < Infinity) options['limit'] = limit;
  if (batch !== STORE_LIMIT_NONE) options['batch'] = batch;
  if (maxResultSizeBytes !== MAX_RESULT_SIZE_DEFAULT)
    options['maxResultSizeBytes'] = maxResultSizeBytes;
  return options;
}

/** Returns the conditions of a write. Throws as `toFilterSpec` does. */
export const conditionsOf = ({ kind, conditions }: WriteRequest): Members[] =>
  conditions.map((one) =>
    kind === 'mutateRows' ? { row: one.row, ...conditionOf(one) } : conditionOf(one),
  );

function conditionOf(condition: CallerCondition): Members {
  const { comparison, givenFilter, givenValue: value } = condition;
  const timeRange = condition.timeRange.isAllTime ? undefined : rangeOf(condition.timeRange);
  if (comparison === null) {
    return { filter: givenFilter === null ? undefined : toFilterSpec(givenFilter), timeRange };
  }
  const { family, qualifier, operator } = comparison;
  return { column: [family, qualifier], operator, value, timeRange };
}

const rangeOf = ({ minHigh, minLow, maxHigh, maxLow }: TimeRangeSpec): TimeRange => ({
  min: joinHalves(minHigh, minLow),
  max: joinHalves(maxHigh, maxLow),
});

const int64At = (bytes: Uint8Array, at: number): bigint => BigInt.asIntN(64, u64(bytes, at));

/** Returns the nonce that `nonceBytes` has encoded. */
export const nonceOf = (bytes: Uint8Array): Nonce => ({
  group: int64At(bytes, 0),
  nonce: int64At(bytes, 8),
});
