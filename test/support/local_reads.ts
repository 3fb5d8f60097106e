/** The option of `openShared` that has every possible read answered locally, from the first on. */
import type { SharedOptions } from '../../src/index.ts';

export const EAGER: SharedOptions = { localReads: 'eager' as never };
