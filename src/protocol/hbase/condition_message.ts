/**
 * Conditions from the wire (Client.proto: Condition).
 *
 *     1 row · 2 family · 3 qualifier · 4 compare_type · 5 comparator · 6 time_range · 7 filter
 *     8 queryMetricsEnabled
 */
import { toBytes } from '../../base/cell/index.ts';
import type { ByteCondition } from '../../base/mutation/index.ts';
import { BinaryComparator, Meter, comparatorOf, filterMaker } from '../../base/filter/index.ts';
import { ALL_TIME, DoNotRetryIOException } from '../../base/model/index.ts';
import type {
  ComparatorSpec,
  CompareOperator,
  FilterMaker,
  TimeRangeSpec,
} from '../../base/model/index.ts';
import { compareOperatorOf, readComparator } from './comparator_message.ts';
import { readAnyFilter } from './filter_message.ts';
import type { ProtoReader } from './proto_reader.ts';
import { latin1, readTimeRange } from './read_message.ts';
import { readOrDelegate } from './user_classes.ts';
import type { UserClasses } from './user_classes.ts';

const EMPTY: Uint8Array = new Uint8Array(0);

export interface ConditionMessage extends ByteCondition {
  readonly wantsMetrics: boolean;
}

type ColumnComparator = ReturnType<UserClasses['comparator']>;

/** Reads the Condition that the reader has begun. Throws DoNotRetryIOException and what filters throw. */
export function readCondition(reader: ProtoReader, classes?: UserClasses): ConditionMessage {
  let row = EMPTY;
  let family: string | null = null;
  let qualifier = EMPTY;
  let operator: CompareOperator = 'EQUAL';
  let comparatorAt: ProtoReader | null = null;
  let timeRange: TimeRangeSpec = ALL_TIME;
  let filter: FilterMaker | null = null;
  let wantsMetrics = false;
  while (reader.next()) {
    switch (reader.field) {
      case 1:
        row = reader.bytes();
        break;
      case 2:
        family = latin1(reader.bytes());
        break;
      case 3:
        qualifier = reader.bytes();
        break;
      case 4:
        operator = compareOperatorOf(reader.uint32());
        break;
      case 5:
        comparatorAt = reader.message();
        break;
      case 6:
        timeRange = readTimeRange(reader.message());
        break;
      case 7:
        filter = filterMaker(readAnyFilter(reader.message(), classes, false));
        break;
      case 8:
        wantsMetrics = reader.bool();
        break;
      default:
        reader.skip();
    }
  }
  if (filter !== null) return { row, comparison: null, filter, timeRange, wantsMetrics };
  if (family === null || comparatorAt === null) {
    throw new DoNotRetryIOException('A condition needs a filter, or a family and a comparator');
  }
  const { comparator, isEmpty } = readOrDelegate(comparatorAt, classes, readKnown, delegate);
  const comparison = { family, qualifier, operator, comparator, isEmpty };
  return { row, comparison, filter: null, timeRange, wantsMetrics };
}

const delegate = (classes: UserClasses, message: Uint8Array): ColumnComparator =>
  classes.comparator(message);

function readKnown(reader: ProtoReader): ColumnComparator {
  const spec = readComparator(reader);
  // A condition does not outlive its request, so the usual one needs no bytes of its own.
  const comparator =
    spec.type === 'BinaryComparator'
      ? new BinaryComparator(toBytes(spec.value))
      : comparatorOf(spec, new Meter());
  return { comparator, isEmpty: hasNoValue(spec) };
}

/** Whether the comparator has no value: then the condition asks for absence. */
function hasNoValue(comparator: ComparatorSpec): boolean {
  switch (comparator.type) {
    case 'NullComparator':
      return true;
    case 'RegexStringComparator':
      return comparator.pattern === '';
    case 'LongComparator':
      return false;
    default:
      return comparator.value.length === 0;
  }
}
