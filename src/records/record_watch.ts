/** The `watch` of a declared table: gives the events of `watch_rows.ts` their types. */
import { interruptible } from '../io/index.ts';
import { hiddenMembersOf } from '../base/model/argument_copy.ts';
import {
  IllegalArgumentException,
  checkOptionNames,
  justAfter,
  toRow,
} from '../base/model/index.ts';
import type { PortableConnection } from '../base/model/index.ts';
import type { WatchEvent, WatchOptions } from './types/index.ts';
import { toScan } from '../base/calls/reads.ts';
import { VALUE_BOUNDS } from './key_range.ts';
import { splitWhere } from './key_where.ts';
import { parseWhere } from './record_where.ts';
import type { Records } from './records.ts';
import { watchRows, type RowWatch } from './watch_rows.ts';

const BOUNDS = ['prefix', 'start', 'startInclusive', 'stop', 'stopInclusive', ...VALUE_BOUNDS];
const OPTION_NAMES: ReadonlySet<string> = new Set([...BOUNDS, 'row', 'where', 'select', 'signal']);

type Events = AsyncGenerator<WatchEvent<unknown, object>, void, void>;

/** Returns the events. Throws IllegalArgumentException at the call for a wrong option. */
export function watchRecords(
  db: PortableConnection,
  table: string,
  { schema, reads }: Records,
  given: WatchOptions<never, unknown, unknown> = {},
): Events {
  checkOptionNames(given, OPTION_NAMES, 'watch');
  const { row, where, select, signal, ...bounds } = { ...hiddenMembersOf(given), ...given };
  const [keys, ofFields] = splitWhere(schema, where);
  const { options, decoder } = reads.plan({ where: ofFields, select });
  const { from, to } = toScan(schema.toRange(bounds)).spec;
  let range = { start: from, stop: to };
  // An unset variable must not watch the whole table, so an undefined row is refused as a key.
  if ('row' in given) {
    if (from.length + to.length > 0)
      throw new IllegalArgumentException('watch takes a row or a range, but not both');
    const start = Buffer.from(toRow(schema.row(row)));
    range = { start, stop: justAfter(start) };
  }
  const watch: RowWatch<object> = {
    table,
    range,
    keys,
    read: options,
    tests: ofFields === undefined ? [] : parseWhere(schema, ofFields),
    decode: decoder.toValues,
    rowOf: (key) => schema.partsOf(key) ?? Buffer.from(key).toString(),
  };
  return interruptible(signal, (stopped) => watchRows(db, watch, stopped));
}
