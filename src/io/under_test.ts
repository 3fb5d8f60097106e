/** Whether the process runs tests, which turns on the checks that production must not pay for. */

let isMarked =
  process.env['NODE_ENV'] === 'test' ||
  ['VITEST', 'JEST_WORKER_ID', 'NODE_TEST_CONTEXT'].some((name) => Boolean(process.env[name]));

/** Returns true by convention, under Vitest, Jest or `node --test`, and after `markUnderTest`. */
export const isUnderTest = (): boolean => isMarked;

/** `cellardb/testing` calls this when it is loaded, since some runners set no variable. */
export function markUnderTest(): void {
  isMarked = true;
}
