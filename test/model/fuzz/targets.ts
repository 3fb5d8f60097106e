/** Every fuzz target, by name. */
import * as files from './file_targets.ts';
import * as languages from './language_targets.ts';
import * as protocols from './protocol_targets.ts';
import type { FuzzTarget } from './target.ts';

export const TARGETS: Readonly<Record<string, FuzzTarget>> = {
  ...files,
  ...protocols,
  ...languages,
};
