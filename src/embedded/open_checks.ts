/** The checks of the folder and the options of an open that come before anything is opened. */
import {
  IllegalArgumentException,
  Mistakes,
  booleanOf,
  requireObject,
  shown,
} from '../base/model/index.ts';
import type { OpenOptions } from '../core/engine/index.ts';
import { checkTransactionKnobs, type GivenTransactionKnobs } from '../core/txn/index.ts';
import type { BackupScheduleOptions } from './backup_option.ts';

interface CheckedOptions extends OpenOptions {
  readonly backup?: BackupScheduleOptions | undefined;
  readonly transactions?: GivenTransactionKnobs;
  readonly answerCommands?: boolean;
  readonly strict?: boolean;
  readonly inMemory?: boolean;
}

/**
 * Returns the reporter of the new connection. Only a program calls its connection itself: the others
 * serve clients or commands. Throws IllegalArgumentException.
 */
export function checkOpen(
  dir: string | undefined,
  options: CheckedOptions,
  user: 'program' | 'holder' | 'server' | 'tool',
): Mistakes {
  requireObject(options, 'Options of open');
  booleanOf('answerCommands', options.answerCommands, true);
  booleanOf('inMemory', options.inMemory, false);
  checkTransactionKnobs(options.transactions ?? {});
  // The caller of `openShared` has checked the options of a holder.
  const mistakes = user === 'holder' ? Mistakes.IGNORED : new Mistakes(options);
  const isProgram = user === 'program';
  checkOpenMistakes(
    dir,
    isProgram ? options : { ...options, inMemory: dir === undefined },
    mistakes,
  );
  return isProgram ? mistakes : Mistakes.IGNORED;
}

/** Reports the probable mistakes of `open` and `openShared`. Throws IllegalArgumentException. */
export function checkOpenMistakes(
  dir: string | undefined,
  options: CheckedOptions,
  mistakes: Mistakes,
): void {
  const { inMemory, strict, durability, mustExist } = options;
  if (inMemory === (dir !== undefined)) {
    throw new IllegalArgumentException(`inMemory is ${inMemory}, but the folder is ${shown(dir)}`);
  }
  if (dir !== undefined || inMemory === true) return;
  // Before `inMemory`, undefined was the only way to pass options to a store in memory.
  const isAlone = Object.entries(options).every(
    ([name, one]) => name === 'strict' || one === undefined,
  );
  if (!isAlone && strict !== true && mustExist !== true && durability !== 'FSYNC_WAL') return;
  const text = 'The folder of open is undefined, so the store is in memory and keeps nothing';
  mistakes.report('CELLAR_UNSET_FOLDER', text);
}
