/** The built package, and public equivalents of the internal names that only set a test up. */
import { realEnv } from '../../../dist/bundle/library.js';
import { TestMachine } from '../../../dist/bundle/testing.js';

export * from '../../../dist/bundle/library.js';
export * from '../../../dist/bundle/level.js';
export * from '../../../dist/bundle/testing.js';
export { open as openEmbedded, open as openEngine } from '../../../dist/bundle/library.js';

/** Returns a machine with its disk in memory, by default on the real clock. */
export function memoryEnv(clock = realEnv({ workersMax: 0 }).clock) {
  return Object.assign(new TestMachine().env, { clock });
}
