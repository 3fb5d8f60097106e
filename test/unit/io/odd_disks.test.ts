/** The real file system where the system's calls answer unusually. */
import * as fs from 'node:fs';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { FolderLockedException, RealFs } from '../../../src/io/index.ts';
import { systemCode, toIoException } from '../../../src/io/real/errors.ts';
import { scratchFolder } from '../../support/processes.ts';

afterEach(() => void vi.restoreAllMocks());

const errorWith = (fields: object) => Object.assign(new Error('failed'), fields);

test('a folder is locked where the system resolves no path, as on a RAM disk', async () => {
  vi.spyOn(fs.realpathSync, 'native').mockImplementation(() => {
    throw errorWith({ code: 'EISDIR' });
  });
  vi.spyOn(fs.promises, 'realpath').mockRejectedValue(errorWith({ code: 'EISDIR' }));
  const folder = scratchFolder();
  const lock = () => new RealFs().lockFolder(folder, { address: null });
  const held = await lock();
  await expect(lock()).rejects.toThrow(FolderLockedException);
  expect(await new RealFs().lockHolder(folder)).toMatchObject({ pid: process.pid });
  await held.release();
  expect(fs.realpathSync.native).toHaveBeenCalled();
});

describe.runIf(process.platform === 'linux')('on Linux', () => {
  // These forms were recorded with errors that strace injected.
  test.each<[string, (errno: number) => object]>([
    ['Node', (errno) => ({ code: `Unknown system error -${errno}`, errno: -errno })],
    ['Deno for a path', (errno) => ({ code: 'UNKNOWN', errno: -errno })],
    ['Deno for a descriptor', (errno) => ({ message: `Some text (os error ${errno})` })],
  ])('errors are known by the number that %s reports', (_, fieldsOf) => {
    const wrap = (errno: number) => toIoException(errorWith(fieldsOf(errno)), 'read', '/f');
    expect(wrap(122).code).toBe('DiskFullException');
    expect([74, 117].map((errno) => wrap(errno).isUnreadable)).toEqual([true, true]);
    expect(systemCode(errorWith(fieldsOf(116)))).toBe('ESTALE');
  });

  test('a file system that reports no size is not full', async () => {
    const folder = scratchFolder();
    const real = { ...fs.statfsSync(folder), bavail: 0 };
    const statfs = vi.spyOn(fs.promises, 'statfs').mockResolvedValue(real);
    expect(await new RealFs().freeBytes(folder)).toBe(0);
    statfs.mockResolvedValue({ ...real, blocks: 0 });
    expect(await new RealFs().freeBytes(folder)).toBe(Infinity);
  });

  test('free space is counted in blocks, not in transfers', async () => {
    const folder = scratchFolder();
    const real = fs.statfsSync(folder);
    const statfs = vi.spyOn(fs.promises, 'statfs');
    for (const frsize of [512, undefined]) {
      const reported = { ...real, bavail: 10, bsize: 1 << 20, frsize };
      statfs.mockResolvedValue(reported);
      expect(await new RealFs().freeBytes(folder)).toBe(10 * (frsize ?? real.bsize));
    }
  });
});
