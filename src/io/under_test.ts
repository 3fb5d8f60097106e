/** Whether the process runs tests, which turns on the checks that production must not pay for. */

let isMarked =
  process.env['NODE_ENV'] === 'test' ||
  ['VITEST', 'JEST_WORKER_ID', 'NODE_TEST_CONTEXT'].some((name) => Boolean(process.env[name]));
const waiting: (() => void)[] = [];

/** Returns true by convention, under Vitest, Jest or `node --test`, and after `markUnderTest`. */
export const isUnderTest = (): boolean => isMarked;

/** `cellardb/testing` calls this when it is loaded, since some runners set no variable. */
export function markUnderTest(): void {
  isMarked = true;
  for (const task of waiting.splice(0)) task();
}

/** Runs `task` now or at `markUnderTest`. It is kept until then, so use it only for a class. */
export function onceUnderTest(task: () => void): void {
  if (isMarked) task();
  else waiting.push(task);
}
