/** Values and batches far above the memstores' size, on a real disk. Needs a build. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, test } from 'vitest';
import { open } from '../../../src/index.ts';
import { CellarLevel } from '../../../src/level/index.ts';
import { scratchFolder } from '../../support/processes.ts';

const MIB = 2 ** 20;
const SLOW = { timeout: 280_000 };
let folder = '';
beforeEach(() => void (folder = scratchFolder()));

const openLevel = () => new CellarLevel<string, Buffer>(folder, { valueEncoding: 'buffer' });

test('a table of the first release takes a value of 110 MiB', SLOW, async () => {
  const store = await open(folder);
  await store.admin.createTable({ name: 'level', families: ['v'], SPLIT_ENABLED: false });
  await store.table('level').put('old', { 'v:': 'kept' });
  await store.close();
  const value = Buffer.alloc(110 * MIB, 'seven b');
  const db = openLevel();
  await Promise.all([db.put('large', value), db.put('small', Buffer.from('after'))]);
  expect((await db.get('large'))!.equals(value)).toBe(true);
  await db.close();
  await db.open();
  expect(db.getSync('large')!.equals(value)).toBe(true);
  const entries = await db.iterator().all();
  expect(entries.map(([key, { length }]) => [key, length])).toEqual([
    ['large', value.length],
    ['old', 4],
    ['small', 5],
  ]);
  await expect(db.put('huge', Buffer.alloc(193 * MIB))).rejects.toThrow(/size/i);
  await db.close();
});

/** Writes batches of 104 MiB whose bytes all are the batch's number, and prints each number. */
const WRITER = `
  const { CellarLevel } = await import(process.argv[1]);
  const db = new CellarLevel(process.argv[2], { valueEncoding: 'buffer' });
  for (let round = Number(process.argv[3]); ; round++) {
    const value = Buffer.alloc(${MIB}, round);
    await db.batch(Array.from({ length: 104 }, (_, i) => ({ type: 'put', key: 'k' + i, value })));
    console.log(round);
  }`;

test('a batch of 104 MiB is whole or absent after a kill', SLOW, async () => {
  const entry = new URL('../../../dist/bundle/level.js', import.meta.url).href;
  for (const [run, delayMs] of [0, 400, 900, 1800].entries()) {
    const args = ['--input-type=module', '-e', WRITER, entry, folder, String(1 + 50 * run)];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    const closed = once(child, 'close');
    let printed = '';
    child.stdout.on('data', (text) => (printed += text));
    await Promise.race([once(child.stdout, 'data'), closed]);
    await sleep(delayMs);
    child.kill('SIGKILL');
    await closed;
    const acknowledged = Number(printed.trim().split('\n').at(-1));
    expect(acknowledged).toBeGreaterThan(50 * run);
    // Other tools open the folder with the default limits.
    if (run % 2 === 1) await (await open(folder)).close();
    const db = openLevel();
    const rounds = [];
    for await (const value of db.values()) {
      expect(value.equals(Buffer.alloc(MIB, value[0]))).toBe(true);
      rounds.push(value[0]);
    }
    await db.close();
    expect(rounds).toEqual(Array(104).fill(rounds[0]));
    expect([acknowledged, acknowledged + 1]).toContain(rounds[0]);
  }
});
