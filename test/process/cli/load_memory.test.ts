/** The check of a file at its limit of a million records, in a heap that is enough for the load. */
import { spawnSync } from 'node:child_process';
import { appendFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { codecs, declareTable, open } from '../../../src/index.ts';
import { scratchFolder } from '../../support/processes.ts';

const RECORDS = 1_000_000;
const TIMEOUT_MS = 600_000;
const { text } = codecs;

function load(
  folder: string,
  flags: string[] = [],
  heapMib = 128,
): { status: number | null; stderr: string } {
  const command = ['dist/cli/main.cjs', 'load', 'users', `${folder}/f.csv`, '--typed', ...flags];
  const args = [`--max-old-space-size=${heapMib}`, ...command, '--data', `${folder}/store`];
  return spawnSync(process.execPath, args, { encoding: 'utf8' });
}

function writeLines(folder: string, count: number, lineOf: (i: number) => string): void {
  const lines = Array.from({ length: count }, (_, i) => `${lineOf(i)}\n`);
  appendFileSync(`${folder}/f.csv`, lines.join(''));
}

const userLine = (i: number): string => `user-${1e9 + i},first.last.${i}@example.org,login-${i}`;

/** Returns a folder with the table, and with a file that has only its header. */
async function prepareUsers(hasRows: boolean): Promise<string> {
  const folder = scratchFolder();
  const db = await open(`${folder}/store`);
  const users = await declareTable(db, {
    name: 'users',
    fields: { email: text, login: text },
    indexes: { byEmail: { on: ['email'], unique: true }, byLogin: { on: ['login'], unique: true } },
  });
  if (hasRows) await users.put('root', { email: 'root@example.org', login: 'root' });
  await db.close();
  writeFileSync(`${folder}/f.csv`, 'id,email,login\n');
  return folder;
}

test.each([
  {
    records: RECORDS / 4,
    heapMib: 64,
    hasRows: false,
    login: 'login-5',
    holder: 'user-1000000005',
  },
  { records: RECORDS, heapMib: 128, hasRows: true, login: 'root', holder: 'root' },
])(
  'a duplicate after $records records is refused in $heapMib MiB (table has rows: $hasRows)',
  async ({ records, heapMib, hasRows, login, holder }) => {
    const folder = await prepareUsers(hasRows);
    writeLines(folder, records, userLine);
    appendFileSync(`${folder}/f.csv`, `user-last,last@example.org,${login}\n`);
    const { status, stderr } = load(folder, [], heapMib);
    expect(stderr).toContain('has 1 bad line(s)');
    expect(stderr).toMatch(new RegExp(`f\\.csv:${records + 2}: .*${holder}`));
    expect(stderr).not.toContain('against the unique indexes');
    expect(status).toBe(1);
  },
  TIMEOUT_MS,
);

/** Returns the first line that the check has left out, according to its message. */
const firstUnchecked = (stderr: string, against: string): number =>
  Number(new RegExp(`checked against ${against}.*the lines from (\\d+) on`).exec(stderr)?.[1]);

test(
  'a refusal says that the check of the unique indexes has ended early',
  async () => {
    const folder = await prepareUsers(true);
    appendFileSync(`${folder}/f.csv`, 'user-first,first@example.org,root\n');
    writeLines(folder, RECORDS + 50_000, userLine);
    const { stderr } = load(folder);
    expect(stderr).toContain('f.csv:2: ');
    expect(firstUnchecked(stderr, 'the unique indexes')).toBeGreaterThan(RECORDS + 2);
  },
  TIMEOUT_MS,
);

test(
  'a refusal says that the check of other versions has ended early',
  async () => {
    const folder = scratchFolder();
    const db = await open(`${folder}/store`);
    const families = [{ name: 'd', KEEP_DELETED_CELLS: true }];
    await db.admin.createTable({ name: 'users', families });
    const indexes = { byLogin: { on: ['login' as const] } };
    const users = await declareTable(db, { name: 'users', fields: { login: text }, indexes });
    await users.put('root', { login: 'root' });
    await db.close();
    writeFileSync(`${folder}/f.csv`, 'id,login\nuser-first,one,too many\n');
    writeLines(folder, RECORDS + 50_000, (i) => `user-${i},login-${i}`);
    const { stderr } = load(folder, ['--ts', '1000']);
    expect(stderr).toContain('f.csv:2: ');
    expect(firstUnchecked(stderr, 'the other versions')).toBeGreaterThan(RECORDS + 2);
  },
  TIMEOUT_MS,
);
