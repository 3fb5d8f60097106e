/**
 * The calls that may read for long. A client that gives one up sends the session's `cancel` with the
 * call's number.
 */

/** The path to the options of a scan in the arguments, by method. */
const SCAN_OPTIONS: ReadonlyMap<unknown, readonly (number | string)[]> = new Map([
  ['count', [0]],
  ['explain', [0, 'scan']],
  ['scanOpen', [1]],
  ['scan', [2]],
]);

export const isLongRead = (method: unknown): boolean =>
  method === 'getMany' || SCAN_OPTIONS.has(method);

/** Puts the signal into the scan options among decoded arguments, if the call has such options. */
export function attachSignal(method: unknown, args: readonly unknown[], signal: AbortSignal): void {
  const options = SCAN_OPTIONS.get(method)?.reduce<unknown>(
    (outer, name) => (outer as Record<string, unknown> | null | undefined)?.[name],
    args,
  );
  if (typeof options === 'object' && options !== null) Reflect.set(options, 'signal', signal);
}
