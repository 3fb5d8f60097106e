/** Calls methods by name, from a fixed list. */
import {
  ADMIN_CHECKS,
  TRANSACTIONS_CHECKS,
  XA_CHECKS,
  type OwnTable,
} from '../../base/calls/index.ts';
import { IllegalArgumentException, Mistakes, shown } from '../../base/model/index.ts';

export const methodNames = (names: string): ReadonlySet<unknown> => new Set(names.split(/\s+/));

export const TABLE_READS: ReadonlySet<unknown> = methodNames('get getMany exists count explain');
/** These are no part of the API, but of a table's backend. */
const INDEX_STEPS: ReadonlySet<unknown> = methodNames('fillIndex completeIndex refreshIndex');
export const TABLE: ReadonlySet<unknown> = new Set([...TABLE_READS, ...INDEX_STEPS]);
/** The methods of a table whose arguments are packed. */
export const WRITES: ReadonlySet<unknown> = methodNames(`put replace increment append delete batch
  mutateRow mutateRows checkAndMutate`);
export const CONNECTION: ReadonlySet<unknown> = methodNames(`tso files regions status sync listPins
  releasePin knobs setKnob recordExport`);
/** A client runs `maintain` as a task. */
export const ADMIN: ReadonlySet<unknown> = new Set(
  Object.keys(ADMIN_CHECKS).filter((name) => name !== 'maintain'),
);
export const TRANSACTIONS: ReadonlySet<unknown> = new Set(Object.keys(TRANSACTIONS_CHECKS));
export const XA: ReadonlySet<unknown> = new Set(Object.keys(XA_CHECKS));
export const SESSION: ReadonlySet<unknown> = methodNames(
  'hello release cancel tableShapes commitRecords secondaryOffer',
);
export const SCANS: ReadonlySet<unknown> = methodNames('scanOpen scanNext');
export const PINS: ReadonlySet<unknown> = methodNames('pin openPin surveyExport leaseExport');
export const FEEDS: ReadonlySet<unknown> = methodNames('feedOpen watchOpen feedNext feedWait');
export const TASKS: ReadonlySet<unknown> = methodNames('taskOpen taskNext');
export const TRANSACTS: ReadonlySet<unknown> = methodNames(
  'transactBegin transactCall transactCalls transactEnd transactWait',
);
export const GROUPS: ReadonlySet<unknown> = methodNames(
  'transactGroup transactOutcome transactRead',
);

/** The names of all methods. */
export const METHODS: ReadonlySet<unknown> = new Set([
  ...[CONNECTION, ADMIN, TRANSACTIONS, XA, TABLE, WRITES].flatMap((names) => [...names]),
  ...[SESSION, SCANS, PINS, FEEDS, TASKS, TRANSACTS, GROUPS].flatMap((names) => [...names]),
  ...methodNames('serverId httpUrl scan'),
]);

/** Returns the method's result. Throws IllegalArgumentException if `allowed` does not list it. */
export function callMethod(
  object: object,
  allowed: ReadonlySet<unknown>,
  method: unknown,
  args: readonly unknown[],
): unknown {
  if (!allowed.has(method))
    throw new IllegalArgumentException(`the method ${shown(method)} is unknown`);
  // The tables of a `Caller` report nothing anyway.
  const isTable = allowed === TABLE;
  const self = isTable && INDEX_STEPS.has(method) ? (object as OwnTable).backend : object;
  const call = Reflect.get(self, method as string) as () => unknown;
  if (isTable) return Reflect.apply(call, self, args);
  return Mistakes.serving((): unknown => Reflect.apply(call, self, args));
}
