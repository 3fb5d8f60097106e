/**
 * Real disks that need root to mount: exFAT, and a full tmpfs, ext4, XFS and btrfs. Debian has their
 * tools in exfat-fuse, exfatprogs, xfsprogs and btrfs-progs.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statfsSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { realEnv } from '../../../src/io/index.ts';
import { exerciseFullDisk } from '../../model/faults/full_to_last_block.ts';
import { createFilled, openOn, rowsOf } from '../../support/machine.ts';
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
  expect(env.fs.reservesAtWrite!(disk)).toBe(false);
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

describe.runIf(isRoot).each(['ext4', 'xfs', 'btrfs'])(
  'a full %s disk',
  { timeout: 120_000 },
  (type) => {
    const start = () => openOn(env, { logSegmentBytes: 16 << 20 }, `${disk}/db`);

    beforeEach(({ skip }) => {
      writeFileSync(`${top}/image`, '');
      // The least that XFS takes.
      truncateSync(`${top}/image`, 320 << 20);
      if (!succeeds(`mkfs.${type}`, '-q', `${top}/image`)) skip();
      if (!succeeds('mount', '-o', 'loop', `${top}/image`, disk)) skip();
      const { bavail, bsize } = statfsSync(disk);
      execFileSync('fallocate', ['-l', `${bavail * bsize - (24 << 20)}`, `${disk}/other`]);
    });

    /** A sync may release blocks that the file system had set aside, so it takes several rounds. */
    function fill() {
      for (const size of [1 << 20, 4096, 4096, 4096]) {
        expect(() => {
          for (;;) appendFileSync(`${disk}/ballast`, Buffer.alloc(size, 1));
        }).toThrow('ENOSPC');
        execFileSync('sync', ['-f', disk]);
      }
    }

    function unfill() {
      rmSync(`${disk}/ballast`);
      execFileSync('sync', ['-f', disk]);
    }

    test('opens, reads, exports and drops', () =>
      exerciseFullDisk(env, `${disk}/db`, `${top}/out`, fill));

    test.each([1000, 8000, 1 << 20])(
      'refuses puts of %i bytes until there is space',
      async (size) => {
        let rows = 1;
        {
          await using db = await start();
          await createFilled(db);
          const put = () => db.table('t').put(`r${rows}`, { 'f:q': randomBytes(size) });
          const putAll = async () => {
            for (; ; rows++) await put();
          };
          for (let round = 0; round < 2; round++) {
            for (let i = 0; i < 3; i++, rows++) await put();
            fill();
            await expect(putAll()).rejects.toMatchObject({ code: 'DiskFullException' });
            expect(await db.table('t').count()).toBe(rows);
            unfill();
          }
        }
        await using again = await start();
        expect(await again.table('t').count()).toBe(rows);
      },
    );

    test('refuses the puts of busy writers, whose segment grows in their thread', async () => {
      expect(env.fs.reservesAtWrite!(disk)).toBe(true);
      let [next, stored] = [0, 1];
      {
        await using db = await start();
        await createFilled(db);
        const put = async () => {
          await db.table('t').put(`busy${next++}`, { 'f:q': randomBytes(8000) });
          stored++;
        };
        const putAll = async () => {
          for (;;) await put();
        };
        await Promise.all(Array.from({ length: 50 }, put));
        fill();
        for (const end of await Promise.allSettled(Array.from({ length: 50 }, putAll)))
          expect(end).toMatchObject({ reason: { code: 'DiskFullException' } });
        unfill();
        await Promise.all(Array.from({ length: 50 }, put));
      }
      await using again = await start();
      expect(await again.table('t').count()).toBe(stored);
    });

    test.each([true, false])('opens a killed store; reserve: %s', async (hasReserve) => {
      {
        await using db = await openOn(env, {}, `${top}/live`);
        await createFilled(db);
        await db.table('t').put('s', { 'f:q': 'x'.repeat(1 << 20) });
        // A copy of an idle store is what a kill leaves, but for the lock.
        cpSync(`${top}/live`, `${disk}/db`, {
          recursive: true,
          filter: (at) => !at.includes('LOCK'),
        });
      }
      // XFS cannot do without, because it refuses even an empty lock file.
      if (!hasReserve && type !== 'xfs') rmSync(`${disk}/db/tmp/cellar.reserve`);
      for (let opens = 0; opens < 3; opens++) {
        fill();
        await using db = await start();
        expect(await rowsOf(db)).toHaveLength(2);
      }
      await using db = await start();
      unfill();
      await db.table('t').put('u', { 'f:q': 'later' });
    });
  },
);
