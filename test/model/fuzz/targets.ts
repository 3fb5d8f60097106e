/** Every fuzz target, by name. */
import * as blocks from './block_targets.ts';
import * as callbacks from './callback_targets.ts';
import * as files from './file_targets.ts';
import { folds } from './fold_targets.ts';
import * as languages from './language_targets.ts';
import * as protocols from './protocol_targets.ts';
import { groupMember } from './group_targets.ts';
import type { FuzzTarget } from './target.ts';
import { thrift } from './thrift_targets.ts';
import * as values from './value_targets.ts';
import { packedWrites } from './write_targets.ts';

export const TARGETS: Readonly<Record<string, FuzzTarget>> = {
  ...files,
  ...blocks,
  ...values,
  ...protocols,
  ...languages,
  ...callbacks,
  packedWrites,
  groupMember,
  folds,
  thrift,
};
