/** Replays the local transactions of three processes in the order of their TSOs, on a plain map. */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openShared } from '../../../src/index.ts';
import { PATIENT, kill, scratchFolder } from '../../support/processes.ts';

type Rows = Record<string, bigint | string | null>;

/** The result of a work of `books_worker.mjs`. */
interface Logged {
  readonly tso: bigint | null;
  readonly reads?: Rows;
  readonly writes?: Rows;
  readonly total?: bigint;
  readonly guest?: string;
  readonly found?: string | null;
  readonly own?: string | null;
}

interface Report {
  readonly log: Logged[];
  readonly localCount: number;
}

/** Returns the rows after all commits, each of which must have read what the earlier ones left. */
function replay(log: readonly Logged[]): Map<string, unknown> {
  const rows = new Map<string, unknown>();
  const commits = log.filter(({ writes }) => writes).sort((a, b) => Number(a.tso! - b.tso!));
  expect(new Set(commits.map(({ tso }) => tso)).size).toBe(commits.length);
  for (const { reads = {}, writes, guest, found, own } of commits) {
    for (const [row, value] of Object.entries(reads))
      expect(value, row).toBe(rows.get(row) ?? null);
    if (guest !== undefined) {
      const seat = [...rows].find(([, value]) => value === guest)?.[0] ?? null;
      expect([found, own]).toEqual([seat, seat === null ? guest : null]);
    }
    for (const [row, value] of Object.entries(writes!)) {
      if (value === null) rows.delete(row);
      else rows.set(row, value);
    }
    const guests = [...rows.values()].filter((value) => typeof value === 'string');
    expect(new Set(guests).size).toBe(guests.length);
  }
  return rows;
}

test('local transactions of three processes are serializable, through installs and a kill', async () => {
  const folder = scratchFolder();
  let [progress, failure] = [0, ''];
  const reports: Report[] = [];
  const start = async (name: string): Promise<ChildProcess> => {
    const file = path.join(import.meta.dirname, 'books_worker.mjs');
    // A holder under a test runner would keep the table with a TTL to itself.
    const options = { env: {}, serialization: 'advanced', silent: true } as const;
    const child = fork(file, [folder, name], { ...options, execArgv: [] });
    onTestFinished(() => kill(child));
    child.stderr!.on('data', (text) => (failure += text));
    await Promise.race([once(child, 'message'), once(child, 'close')]);
    return child.on('message', (one) =>
      one === 'progress' ? progress++ : reports.push(one as Report),
    );
  };
  const until = (holds: () => boolean) =>
    vi.waitUntil(() => (expect(failure).toBe(''), holds()), { ...PATIENT, interval: 5 });
  const holder = await start('holder');
  await using db = await openShared(folder, { historyRetentionMs: 0 });
  const { admin } = db;
  await admin.createTable({ name: 'notes', families: ['d'] });
  const workers = await Promise.all(['1', '2', '3'].map(start));
  for (const worker of workers) worker.send('begin');
  const chores = ['accounts', 'seats', 'notes'].flatMap((table) => [
    () => admin.flush(table),
    () => admin.flush(table).then(() => admin.compact(table, { major: true })),
    () => admin.vacuum(table),
  ]);
  for (const chore of [
    ...chores,
    () => admin.split('seats', 's2'),
    () => kill(holder),
    ...chores,
  ]) {
    const from = progress;
    await until(() => progress >= from + 4);
    await chore();
  }
  for (const worker of workers) worker.send('stop');
  await until(() => reports.length === workers.length);

  const log = reports.flatMap((report) => report.log);
  expect(new Set(log.map(({ total }) => total ?? 0n))).toEqual(new Set([0n]));
  const stored = new Map<string, unknown>();
  for (const table of ['accounts', 'seats', 'notes']) {
    for await (const { rowText, cells } of db.table(table).scan()) {
      const value = Buffer.from(cells.at(-1)!.value);
      if (rowText.startsWith('own')) continue;
      stored.set(rowText, table === 'seats' ? value.toString() : value.readBigInt64BE());
    }
  }
  expect(stored).toEqual(replay(log));
  for (const { localCount } of reports) expect(localCount).toBeGreaterThan(50);
}, 300_000);
