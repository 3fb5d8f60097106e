/** The check of a file of over a million records, in a heap that is enough for the load. */
import { spawnSync } from 'node:child_process';
import { appendFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { codecs, declareTable, open } from '../../../src/index.ts';
import { scratchFolder } from '../../support/processes.ts';

const RECORDS = 1_000_000;
const TIMEOUT_MS = 600_000;
const { text } = codecs;

function load(folder: string, heapMib = 128): { status: number | null; stderr: string } {
  const command = ['dist/cli/main.cjs', 'load', 'users', `${folder}/f.csv`, '--typed'];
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

test(
  'a duplicate in a large file for an empty table is refused in 64 MiB',
  async () => {
    const records = RECORDS / 4;
    const folder = await prepareUsers(false);
    writeLines(folder, records, userLine);
    appendFileSync(`${folder}/f.csv`, 'user-last,last@example.org,login-5\n');
    const { status, stderr } = load(folder, 64);
    expect(stderr).toContain('has 1 bad line(s)');
    expect(stderr).toMatch(new RegExp(`f\\.csv:${records + 2}: .*user-1000000005`));
    expect(status).toBe(1);
  },
  TIMEOUT_MS,
);

test(
  'a key and a unique value that repeat after a million records are refused',
  async () => {
    const folder = await prepareUsers(true);
    writeLines(folder, RECORDS + 50_000, userLine);
    appendFileSync(
      `${folder}/f.csv`,
      `${userLine(RECORDS + 40_000)}\nlast,last@example.org,root\n`,
    );
    const { status, stderr } = load(folder);
    expect(stderr).toContain('has 2 bad line(s)');
    expect(stderr).toContain(`repeats line ${RECORDS + 40_002}`);
    expect(stderr).toMatch(new RegExp(`f\\.csv:${RECORDS + 50_003}: .*root`));
    expect(status).toBe(1);
  },
  TIMEOUT_MS,
);
