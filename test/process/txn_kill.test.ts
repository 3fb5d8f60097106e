/** Kills real processes with `kill -9` at a chosen disk operation of a transaction. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { openEmbedded } from '../../src/embedded/index.ts';
import { contentOf } from '../support/transactions.ts';
import { scratchFolder } from '../support/processes.ts';

const CHILD = path.join(import.meta.dirname, 'fixtures', 'txn_until_killed.mjs');
/** CELLAR_CRASHES=1000 tries them all. */
const KILLS_MAX = Number(process.env['CELLAR_CRASHES'] ?? 3);
const ROWS = ['a', 'b', 'n', 'o', 'x', 'y'];

async function run(dir: string, spill: number, killAt: number, what: string): Promise<string> {
  const child = spawn(process.execPath, [CHILD, dir, `${spill}`, `${killAt}`, what], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [told] = await Promise.all([text(child.stdout), once(child, 'close')]);
  // A process that kills itself on Windows ends with status 1.
  expect([0, process.platform === 'win32' ? 1 : 'SIGKILL']).toContain(
    child.exitCode ?? child.signalCode,
  );
  return told;
}

/** What was answered holds; the rows are there once or not at all, in the store, in its past and in the feed. Gives the state. */
async function judge(dir: string, told: string): Promise<string> {
  await using connection = await openEmbedded(dir, { oracle: { enable_feature_binlog: true } });
  const [found] = await connection.transactions.list();
  const state = found?.state ?? 'ABORTED';
  const cells = ROWS.map((row) => `${row} f:q=${row}`);
  if (told.includes('prepared')) expect(['PREPARED', 'COMMITTED'], dir).toContain(state);
  if (told.includes('committed')) expect(told, dir).toContain(`committed ${found?.tso}\n`);
  expect(await contentOf(connection), dir).toEqual(state === 'COMMITTED' ? cells : []);
  if (state !== 'ABORTED') {
    const { tso } = await connection.transactions.commit({ label: 'job' });
    expect(await contentOf(connection, 't', tso! - 1n), dir).toEqual([]);
    expect(await contentOf(connection, 't', tso!), dir).toEqual(cells);
  }
  const fed: string[] = [];
  for await (const change of connection.changes({ from: 0n })) {
    if (change.kind === 'gap') fed.push('gap');
    if (change.kind === 'commit')
      fed.push(...change.cells.map(({ row }) => Buffer.from(row).toString()));
  }
  expect(fed.sort(), dir).toEqual(state === 'ABORTED' ? [] : ROWS);
  return state;
}

test.each([
  { kind: 'in memory', spill: 262_144 },
  { kind: 'staged', spill: 60 },
])(
  'a transaction $kind is whole or absent wherever it is killed',
  async ({ spill }) => {
    const folder = scratchFolder();
    const whole = await run(path.join(folder, 'whole'), spill, 0, 'transact');
    const changes = Number(/changes (\d+)/.exec(whole)![1]);
    const kills = Math.min(changes, KILLS_MAX);
    const states = new Set<string>();
    for (let i = 0; i < kills; i++) {
      const killAt = 1 + Math.round((i * (changes - 1)) / (kills - 1));
      const dir = path.join(folder, `killed-at-${killAt}`);
      const told = await run(dir, spill, killAt, 'transact');
      for (const again of [1 + (killAt % 7), 1 + (killAt % 11)])
        await run(dir, spill, again, 'recover');
      states.add(await judge(dir, told));
    }
    expect([...states]).toEqual(expect.arrayContaining(['ABORTED', 'COMMITTED']));
    if (kills === changes) expect(states).toContain('PREPARED');
  },
  900_000,
);
