/** Reads and rewrites the manifest in the folder of one backup. */
import { posix } from 'node:path';
import * as format from '../../src/tools/backup/chain/format.ts';
import { replaceFile } from '../../src/tools/common/file_sink.ts';
import type { Env } from '../../src/io/index.ts';

export const readBackup = (env: Env, dir: string) =>
  format.readBackup(env, posix.dirname(dir), posix.basename(dir));

export const writeBackup = (env: Env, dir: string, body: format.BackupBody) =>
  replaceFile(env, `${dir}/backup.json`, format.encodeBackup(body));
