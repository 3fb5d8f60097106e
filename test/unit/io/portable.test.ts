/** The rules of other systems: in the simulated disk, in paths and in renames. */
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import {
  DiskFullException,
  IoException,
  isAbsolutePath,
  linkOrCopy,
  parentOf,
  replaceFile,
  seeded,
  SimFs,
  syncFile,
} from '../../../src/io/index.ts';
import type { PersonalityName } from '../../../src/io/index.ts';
import { toIoException } from '../../../src/io/real/errors.ts';
import { retryTransient } from '../../../src/io/real/rename.ts';

function disk(personality: PersonalityName): SimFs {
  const fs = new SimFs({ random: seeded(1), personality });
  fs.plant('/Dir/File', Buffer.from('x'));
  return fs;
}

test.each([
  ['/a/b/', '/a', true],
  ['/a', '/', true],
  ['/', '/', true],
  ['a', '.', false],
  ['a/b', 'a', false],
  ['C:\\a', 'C:\\', true],
  ['C:/', 'C:/', true],
  ['\\\\host\\share\\a', '\\\\host\\share\\', true],
  ['//host/share/', '//host/share/', true],
])('the parent of %s is %s', (path, parent, isAbsolute) => {
  expect([parentOf(path), isAbsolutePath(path)]).toEqual([parent, isAbsolute]);
});

test.each(['macos', 'windows', 'exfat'] as const)('%s folds case, and keeps it', async (name) => {
  const fs = disk(name).crash({ keepUnsynced: 0 });
  await fs.ensureFolder('/dir');
  await expect(fs.open('/dir/FILE', 'create')).rejects.toThrow('exists');
  expect(fs.paths()).toEqual(['Dir/File']);
});

test.each(['a?', 'con', 'NUL.txt', 'a.', 'a '])('Windows refuses the name %j', async (name) => {
  await expect(disk('windows').ensureFolder(`/${name}`)).rejects.toThrow('does not allow');
  await expect(disk('windows').open(`/${name}`, 'create')).rejects.toThrow('does not allow');
});

test('Windows syncs no reading handle and replaces no open file', async () => {
  const fs = disk('windows');
  fs.plant('/new', Buffer.from('y'));
  const handle = await fs.open('/Dir/File', 'read');
  await expect(handle.sync()).rejects.toMatchObject({ code: 'ReadOnlyException' });
  await expect(fs.rename('/new', '/Dir/File')).rejects.toThrow('in use');
  await expect(fs.rename('/Dir', '/Other')).rejects.toThrow('in use');
  await handle.close();
  await syncFile(fs, '/Dir/File');
  await fs.rename('/new', '/Dir/File');
});

test('exFAT has no links, so a file gets its second name as a durable copy', async () => {
  const fs = disk('exfat');
  await expect(fs.link('/Dir/File', '/b')).rejects.toThrow('no hard links');
  await linkOrCopy(fs, '/Dir/File', '/b');
  await fs.syncFolder('/');
  expect(Buffer.from(fs.crash({ keepUnsynced: 0 }).peek('/b')).toString()).toBe('x');
});

test.each([
  ['EBUSY', 3, 4, 'done'],
  ['EPERM', Infinity, 10, 'EPERM'],
  ['ENOENT', Infinity, 1, 'ENOENT'],
])('a rename that meets %s %d times is tried %d times', async (code, failures, tries, outcome) => {
  let count = 0;
  const rename = async () => {
    if (++count <= failures) throw Object.assign(new Error(code), { code });
  };
  const result = await retryTransient(rename, () => Promise.resolve()).then(
    () => 'done',
    (error: Error) => error.message,
  );
  expect([count, result]).toEqual([tries, outcome]);
});

test("an error of another realm is recognised, as Node's are under Jest", () => {
  const error: unknown = runInNewContext(`Object.assign(new Error('gone'), { code: 'ENOENT' })`);
  expect(toIoException(error, 'open', '/f')).toMatchObject({
    code: 'FileNotFoundException',
    message: 'cannot open /f: gone',
  });
});

test.each([
  { name: 'the close fails', isFull: false, want: 'cannot close' },
  { name: 'a write and the close fail', isFull: true, want: 'no space' },
])('replaceFile throws the first error and keeps the file if $name', async ({ isFull, want }) => {
  const fs = new SimFs({ random: seeded(1) });
  fs.plant('/file', Buffer.from('old'));
  const open = fs.open.bind(fs);
  let closeCount = 0;
  fs.open = async (path, mode) => {
    const handle = await open(path, mode);
    if (isFull) handle.write = () => Promise.reject(new DiskFullException('no space', path));
    handle.close = async () => {
      closeCount++;
      throw new IoException('cannot close', path);
    };
    return handle;
  };
  const replacing = replaceFile(fs, '/file', Buffer.from('new'));
  await expect(replacing).rejects.toMatchObject({ message: want, code: expect.any(String) });
  expect(closeCount).toBeGreaterThan(0);
  expect(Buffer.from(await fs.readFile('/file')).toString()).toBe('old');
});
