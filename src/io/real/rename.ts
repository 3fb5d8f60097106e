/** Retries a rename that Windows refuses for a short time. */
import { promises } from 'node:fs';
import { systemCode } from './errors.ts';
import { pause } from './timers.ts';

/** Windows reports these while a virus scanner, an indexer or a reader has either file open. */
const TRANSIENT: ReadonlySet<string> = new Set(['EPERM', 'EACCES', 'EBUSY']);
/** About 2.5 seconds in all. */
const WAITS_MS: readonly number[] = [5, 10, 20, 40, 80, 160, 320, 640, 1280];

/** Renames a file or folder; `before` runs ahead of each attempt. Throws the system's error. */
export function renameWithRetries(from: string, to: string, before?: () => void): Promise<void> {
  const rename = async (): Promise<void> => {
    before?.();
    await promises.rename(from, to);
  };
  return process.platform === 'win32' ? retryTransient(rename, pause) : rename();
}

/** Runs `operation` until it succeeds, fails for another reason, or the waits are used up. */
export async function retryTransient(
  operation: () => Promise<void>,
  wait: (ms: number) => Promise<void>,
): Promise<void> {
  for (const waitMs of WAITS_MS) {
    try {
      return await operation();
    } catch (error) {
      if (!TRANSIENT.has(systemCode(error))) throw error;
    }
    await wait(waitMs);
  }
  return operation();
}
