/** The environment of a store without a folder: real time and chance, files in memory. */
import type { Clock, Env } from './env.ts';
import { InlineExecutor } from './inline_executor.ts';
import { realEnv } from './real/env.ts';
import { SimFs } from './sim/fs.ts';
import { SeededRandom } from './sim/random.ts';

/** A new one with an empty file system. Jobs run on the calling thread: a worker could not see its files. */
export function memoryEnv(given?: Clock): Env {
  const real = realEnv({ workersMax: 0 });
  const clock = given ?? real.clock;
  const fs = new SimFs({ random: new SeededRandom(0), clock, isVolatile: true });
  const executor = new InlineExecutor(() => env);
  // Such a store is small and short-lived, so native checksums would not repay their loading.
  const env: Env = { ...real, clock, fs, executor, loadsNativeCode: false };
  return env;
}

/** As `memoryEnv`, for a store whose exports, imports and bulk loads mean the machine's files. */
export function folderlessEnv(clock?: Clock): Env {
  return { ...memoryEnv(clock), machine: realEnv({ workersMax: 0 }) };
}
