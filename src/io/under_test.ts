/** True by convention, and under Vitest, Jest or `node --test`. A test may fake the clock at any moment. */
export const IS_UNDER_TEST: boolean =
  process.env['NODE_ENV'] === 'test' ||
  ['VITEST', 'JEST_WORKER_ID', 'NODE_TEST_CONTEXT'].some((name) => Boolean(process.env[name]));
