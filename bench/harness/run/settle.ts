/** Waits for a process to finish its background work, without knowing what store it runs. */
import { setTimeout as sleep } from 'node:timers/promises';

const POLL_MS = 250;
const IDLE_SHARE = 0.1;
const POLLS_MAX = 240;

/** Resolves when the process has used under a tenth of a core for 250 ms, or after 60 s. */
export async function settle(cpuSeconds: () => number): Promise<void> {
  for (let poll = 0; poll < POLLS_MAX; poll++) {
    const before = cpuSeconds();
    await sleep(POLL_MS);
    if ((cpuSeconds() - before) * 1000 < IDLE_SHARE * POLL_MS) return;
  }
}
