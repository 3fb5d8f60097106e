/** The public `realEnv`: that of `io`, with a check of its options, which `io` cannot import. */
import { refuseOptions } from '../base/model/index.ts';
import { realEnv as createEnv } from '../io/index.ts';
import type { Env, RealEnvOptions } from '../io/index.ts';

/**
 * Returns a new environment with the real file system, clock and timers. Every function defaults to
 * one, so you need it only to replace a part or to set the number of worker threads.
 * `env.executor.close()` waits for its jobs, and stops the workers that nothing else uses. Where no
 * worker can start, jobs run on the calling thread.
 */
export function realEnv(options: RealEnvOptions = {}): Env {
  refuseOptions('realEnv', options, ['s3', 'workersMax']);
  return createEnv(options);
}
