/** Helpers for the tests of local reads. */
import { readdirSync, readlinkSync } from 'node:fs';
import type { SharedOptions } from '../../src/index.ts';

/** The option of `openShared` that has every possible read answered locally, from the first on. */
export const EAGER: SharedOptions = { localReads: 'eager' as never };

/** Returns the files below `folder` that a process has open. */
export const openFiles = (pid: number, folder: string): string[] =>
  readdirSync(`/proc/${pid}/fd`)
    .flatMap((fd) => {
      try {
        return [readlinkSync(`/proc/${pid}/fd/${fd}`)];
      } catch {
        return [];
      }
    })
    .filter((file) => file.startsWith(folder));

/** Returns the number of a connection's transactions that have returned from a run on its secondary. */
export const localTransactionsOf = (db: object): number =>
  (db as { localTransactionCount?: number }).localTransactionCount ?? 0;
