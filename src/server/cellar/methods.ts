/** Calls methods by name, from a fixed list. */
import { ADMIN_CHECKS, TRANSACTIONS_CHECKS, XA_CHECKS } from '../../base/calls/index.ts';
import { tableMethodsWhere } from '../../base/calls/index.ts';
import { IllegalArgumentException, Mistakes, shown } from '../../base/model/index.ts';

export const methodNames = (names: string): ReadonlySet<unknown> => new Set(names.split(/\s+/));

/** The last three are no part of the API. */
export const TABLE: ReadonlySet<unknown> = new Set([
  ...tableMethodsWhere(({ isSent, writes }) => isSent === true && writes === undefined),
  ...methodNames('fillIndex completeIndex refreshIndex'),
]);
/** The methods of a table whose arguments are packed. */
export const WRITES: ReadonlySet<unknown> = new Set(
  tableMethodsWhere(({ isSent, writes }) => isSent === true && writes !== undefined),
);
/** A folder's holder calls all of them with its caller's own arguments. */
export const OWN_TABLE: ReadonlySet<unknown> = new Set([...TABLE, ...WRITES]);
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
  ...[CONNECTION, ADMIN, TRANSACTIONS, XA, OWN_TABLE].flatMap((names) => [...names]),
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
  const call = Reflect.get(object, method as string) as () => unknown;
  // The tables of a `Caller` report nothing anyway.
  if (allowed === TABLE || allowed === OWN_TABLE) return Reflect.apply(call, object, args);
  return Mistakes.serving((): unknown => Reflect.apply(call, object, args));
}
