/** A dump holds few rows in memory, although its header waits for the last one. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readlinkSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { codecs, declareTable, open } from '../../../src/index.ts';
import { scratchFolder } from '../../support/processes.ts';

test('a CSV of documents needs less heap than it has bytes', async () => {
  const folder = scratchFolder();
  const db = await open(folder);
  const table = await declareTable(db, { name: 't', fields: { body: codecs.text } });
  const body = 'x'.repeat(150_000);
  for (let i = 100; i < 700; i++) await table.put(`${i}`, { body });
  await db.close();
  const command = [
    'dist/cli/main.cjs',
    'scan',
    't',
    '--typed',
    '--format',
    'csv',
    '--data',
    folder,
  ];
  const csv = execFileSync(process.execPath, ['--max-old-space-size=64', ...command], {
    maxBuffer: Infinity,
  });
  expect(csv.length).toBe('_row,body\n'.length + 600 * `100,${body}\n`.length);
});

describe('rows that wait in a temporary file', () => {
  const KEYS = Array.from({ length: 1100 }, (_, i) => `r${1000 + i}`);
  const bodyOf = (key: string): string => key.repeat(key === 'r1500' ? 4001 : 4000);
  /** Only the last row of a table's first page has this column. */
  const noteOf = (key: string): string => (key === 'r1999' ? 'last' : '');

  /** Returns the arguments of a scan of 22 MB, and an empty folder for its temporary files. */
  async function prepare(format: string): Promise<{ args: string[]; temp: string }> {
    const folder = scratchFolder();
    await using db = await open(`${folder}/store`);
    await db.admin.createTable({ name: 't', families: ['f'] });
    await db.table('t').batch(KEYS.map((put) => ({ put, values: { 'f:body': bodyOf(put) } })));
    await db.table('t').put('r1999', { 'f:a': noteOf('r1999') });
    mkdirSync(`${folder}/temp`);
    const args = ['dist/cli/main.cjs', 'scan', 't', '--format', format];
    return { args: [...args, '--data', `${folder}/store`], temp: `${folder}/temp` };
  }

  const envWith = (temp: string) => ({ ...process.env, TMPDIR: temp, TEMP: temp });

  const LINES: Record<string, string[]> = {
    csv: ['row,f:body,f:a', ...KEYS.map((key) => `${key},${bodyOf(key)},${noteOf(key)}`)],
    table: [
      'ROW    f:a   f:body',
      ...KEYS.slice(0, 1000).map((key) => `${key}  ${noteOf(key).padEnd(4)}  ${bodyOf(key)}`),
      'ROW    f:body',
      ...KEYS.slice(1000).map((key) => `${key}  ${bodyOf(key)}`),
      '1100 row(s)',
    ],
  };

  test.each(['csv', 'table'])('make the same %s, also if no file can be made', async (format) => {
    const { args, temp } = await prepare(format);
    for (const folder of [temp, `${temp}/absent`]) {
      const options = { env: envWith(folder), maxBuffer: Infinity, encoding: 'utf8' } as const;
      const lines = execFileSync(process.execPath, args, options).split('\n');
      expect(lines.length).toBe(LINES[format]!.length + 1);
      expect(LINES[format]!.findIndex((line, i) => line !== lines[i])).toBe(-1);
    }
    expect(readdirSync(temp)).toEqual([]);
  });

  test('without a temporary folder, only a column after the rows in memory fails a CSV', async () => {
    const { args, temp } = await prepare('csv');
    const put = async (keys: string[], values: Record<string, string>): Promise<void> => {
      await using db = await open(args.at(-1));
      for (const key of keys) await db.table('t').put(key, values);
    };
    const scan = (folder: string) =>
      spawnSync(process.execPath, args, { env: envWith(folder), maxBuffer: Infinity });
    await put(['s', 't', 'u', 'v'], { 'f:body': 'x'.repeat(5_000_000) });
    expect(scan(`${temp}/absent`).stdout.equals(scan(temp).stdout)).toBe(true);
    await put(['w'], { 'f:late': 'v' });
    const { status, stderr } = scan(`${temp}/absent`);
    expect([status, stderr.toString()]).toEqual([1, expect.stringContaining('Set TMPDIR')]);
    expect(scan(temp).status).toBe(0);
  });

  test.runIf(existsSync('/proc/self/fd')).each([
    ['csv', 'SIGINT'],
    ['csv', 'SIGKILL'],
    ['csv', 'a closed pipe'],
    ['table', 'a closed pipe'],
  ])('of a %s leave nothing after %s', async (format, end) => {
    const { args, temp } = await prepare(format);
    const child = spawn(process.execPath, args, { env: envWith(temp) });
    const exited = once(child, 'exit');
    // The command now waits for its reader.
    await once(child.stdout, 'readable');
    const descriptors = `/proc/${child.pid}/fd`;
    const files = readdirSync(descriptors).map((fd) => readlinkSync(`${descriptors}/${fd}`));
    expect(files.filter((path) => path.startsWith(temp))).toHaveLength(1);
    if (end === 'a closed pipe') child.stdout.destroy();
    else {
      child.kill(end as NodeJS.Signals);
      child.stdout.resume();
    }
    const [status] = await exited;
    expect(status === 0).toBe(end === 'a closed pipe');
    expect(readdirSync(temp)).toEqual([]);
  });
});
