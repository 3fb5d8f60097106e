/** Measures what a store costs the process that hosts it, at a modest fixed rate and when idle. */
import { readFileSync } from 'node:fs';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';

const RESOLUTION_MS = 5;
const SAMPLE_MS = 1000;

export interface GuestCosts {
  readonly longestDelayMs: number;
  readonly peakMebibytes: number;
  readonly cpuPercent: number;
}

/** Returns the resident memory that no file backs. Throws on systems other than Linux. */
export const anonymousMebibytes = (): number =>
  Number(/RssAnon:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))![1]) / 1024;

/** Returns the percentage of a core that the process uses while `work` runs. */
export async function cpuPercentOf(work: () => Promise<unknown>): Promise<number> {
  const [start, before] = [performance.now(), process.cpuUsage()];
  await work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 10 / (performance.now() - start);
}

/** Begins a request each millisecond, however long earlier ones take. Throws their first error. */
export async function serve(ms: number, request: () => Promise<unknown>): Promise<GuestCosts> {
  const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
  const memory = [anonymousMebibytes()];
  const sampler = setInterval(() => memory.push(anonymousMebibytes()), SAMPLE_MS);
  const errors: unknown[] = [];
  let done = 0;
  delay.enable();
  const cpuPercent = await cpuPercentOf(async () => {
    const start = performance.now();
    for (let begun = 0; done + errors.length < ms; await sleep(1)) {
      for (const due = Math.min(ms, performance.now() - start); begun < due; begun++) {
        request().then(
          () => done++,
          (error) => errors.push(error),
        );
      }
    }
  });
  delay.disable();
  clearInterval(sampler);
  if (errors.length > 0) throw errors[0];
  const longestDelayMs = delay.max / 1e6 - RESOLUTION_MS;
  return { longestDelayMs, peakMebibytes: Math.max(...memory), cpuPercent };
}
