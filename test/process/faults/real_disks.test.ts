/** Real disks that need root to mount: exFAT (Debian's exfat-fuse and exfatprogs), a full tmpfs. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { realEnv } from '../../../src/io/index.ts';
import { exerciseFullDisk } from '../../model/faults/full_to_last_block.ts';
import { openOn } from '../../support/machine.ts';
import { exerciseOddNames, expectOddTables } from '../../model/faults/odd_names.ts';

const isRoot = process.platform === 'linux' && process.getuid?.() === 0;
const env = realEnv({ workersMax: 0 });
const succeeds = (program: string, ...args: string[]) => spawnSync(program, args).status === 0;
let top: string;
let disk: string;
let loop = '';

beforeEach(() => {
  top = mkdtempSync(`${tmpdir()}/cellar-disk-`);
  disk = `${top}/disk`;
  mkdirSync(disk);
});

afterEach(() => {
  succeeds('umount', '--lazy', disk);
  if (loop !== '') execFileSync('losetup', ['-d', loop]);
  loop = '';
  rmSync(top, { recursive: true, force: true });
});

test.runIf(isRoot)('exFAT: no case, no links, no sockets', async ({ skip }) => {
  writeFileSync(`${top}/image`, '');
  truncateSync(`${top}/image`, 200 << 20);
  loop = String(spawnSync('losetup', ['-f', '--show', `${top}/image`]).stdout ?? '').trim();
  if (!succeeds('mkfs.exfat', loop) || !succeeds('mount.exfat-fuse', loop, disk)) skip();
  const db = await exerciseOddNames(env, disk);
  await expect(openOn(env, {}, `${disk}/DB`)).rejects.toMatchObject({
    code: 'FolderLockedException',
  });
  await db.close();
  await using again = await openOn(env, {}, `${disk}/db`);
  await expectOddTables(again);
});

test.runIf(isRoot)('a tmpfs that is full to the last block', async ({ skip }) => {
  if (!succeeds('mount', '-t', 'tmpfs', '-o', 'size=6m', 'tmpfs', disk)) skip();
  const fill = () => {
    expect(() => appendFileSync(`${disk}/ballast`, Buffer.alloc(8 << 20))).toThrow('ENOSPC');
  };
  await exerciseFullDisk(env, `${disk}/db`, `${top}/out`, fill);
});
