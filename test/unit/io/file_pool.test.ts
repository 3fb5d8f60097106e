/** The pool of descriptors, on real files: reads see the file that was opened, whatever happens. */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { FileHandle } from '../../../src/io/index.ts';
import { FilePool } from '../../../src/io/real/file_pool.ts';
import { RealFs } from '../../../src/io/real/fs.ts';

const CAPACITY = 4;
const NAMES = Array.from({ length: 30 }, (_, i) => `file${i}`);
let root: string;
let pool: FilePool;
let fs: RealFs;
let handles: FileHandle[];

beforeEach(async () => {
  root = mkdtempSync(`${tmpdir()}/cellar-pool-`);
  mkdirSync(`${root}/a`);
  for (const name of NAMES) writeFileSync(`${root}/a/${name}`, name);
  pool = new FilePool(CAPACITY);
  fs = new RealFs(pool);
  handles = await Promise.all(NAMES.map((name) => fs.open(`${root}/a/${name}`, 'read')));
  handles.forEach(textOf);
});

afterEach(async () => {
  await Promise.all(handles.map((handle) => handle.close()));
  expect(pool.openCount).toBe(0);
  rmSync(root, { recursive: true });
});

function textOf(handle: FileHandle): string {
  const buf = Buffer.alloc(64);
  return buf.toString('utf8', 0, handle.readSync(buf, 0));
}

test('concurrent reads of many files stay within the capacity', async () => {
  const reads = handles.map(async (handle) => {
    const buf = Buffer.alloc(64);
    return buf.toString('utf8', 0, await handle.read(buf, 0));
  });
  expect(pool.openCount).toBeLessThanOrEqual(CAPACITY);
  expect(await Promise.all(reads)).toEqual(NAMES);
  expect(handles.map(textOf)).toEqual(NAMES);
  expect(pool.openCount).toBe(CAPACITY);
});

test('files are readable during and after a rename of their folder', async () => {
  const renamed = fs.rename(`${root}/a`, `${root}/b`);
  expect(handles.map(textOf)).toEqual(NAMES);
  await renamed;
  expect(handles.map(textOf)).toEqual(NAMES);
  expect(pool.openCount).toBe(CAPACITY);
});

test('files that the process removes or replaces keep their content', async () => {
  await fs.remove(`${root}/a/file0`);
  await fs.rename(`${root}/a/file2`, `${root}/a/file1`);
  for (let round = 0; round < 2; round++) expect(handles.map(textOf)).toEqual(NAMES);
});

test('a file that another process replaced is never read in its place', () => {
  rmSync(`${root}/a/file0`);
  writeFileSync(`${root}/hold`, 'takes the free inode');
  writeFileSync(`${root}/a/file0`, 'other content');
  expect(() => textOf(handles[0]!)).toThrow(/removed or replaced/);
});

test('a file that has grown is the same file', () => {
  appendFileSync(`${root}/a/file0`, '+');
  expect(textOf(handles[0]!)).toBe('file0+');
});

test('a closed file is not reopened', async () => {
  await handles[0]!.close();
  expect(() => textOf(handles[0]!)).toThrow(/closed/);
});

test('the pool releases descriptors when the process has none left', async () => {
  const exhausted = Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  const work = (): Promise<string> =>
    pool.openCount > 1 ? Promise.reject(exhausted) : Promise.resolve('done');
  expect(await pool.retrying(work)).toBe('done');
  await expect(pool.retrying(() => Promise.reject(exhausted))).rejects.toBe(exhausted);
});
