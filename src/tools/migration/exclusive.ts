/** Keeps two pushes, or two pulls that follow, from running on one store at once. */
import type { MigrationHost } from '../../core/engine/index.ts';
import { MigrationException } from './errors.ts';

/** How long a command waits for an interrupted one to end. */
const END_WAIT_MS = 2_000;

/** Returns what `run` returns. Throws MigrationException if the same command is running. */
export async function exclusively<T>(
  { archive, env }: MigrationHost,
  command: 'push' | 'pull --follow',
  run: () => Promise<T>,
): Promise<T> {
  const running = `running ${command}`;
  const deadlineMs = env.clock.monotonicMs() + END_WAIT_MS;
  while (archive.needs().some(({ owner }) => owner === running)) {
    if (env.clock.monotonicMs() > deadlineMs) {
      throw new MigrationException(
        `a ${command} of this store is running: wait for it, or interrupt it`,
      );
    }
    await env.timers.sleep(50);
  }
  // A hold on the log that keeps nothing serves as the mark.
  using _mark = archive.hold(2n ** 63n - 1n, running);
  return await run();
}
