/** The change feed that a program serves to a command. */
import { changesOf } from '../core/feed/index.ts';
import type { Change, ChangesOptions } from '../core/feed/index.ts';
import type { StoreConnection } from './open.ts';

/** As `StoreConnection#changes`, but a follower does not keep the program from exiting. */
export const changesForCommand = (
  { engine }: StoreConnection,
  options: ChangesOptions,
): AsyncGenerator<Change, void, void> => changesOf(engine, options, undefined, false);
