/**
 * The rates of `open`, of a shared folder's holder and of a second process.
 *
 *     npm run bench -- shared [--save]
 */
import { fork } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { open, openShared } from '../../../src/index.ts';
import type { SharedConnection } from '../../../src/index.ts';
import { hashedKey } from '../../../src/cli/bench/rows.ts';
import { spreadOf } from '../../harness/common/stats.ts';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';

type Store = Pick<SharedConnection, 'table' | 'transact' | 'admin' | 'close'>;

interface Workload {
  readonly title: string;
  readonly callers: number;
  /** Rows that one call counts for. */
  readonly rows?: number;
  readonly call: (db: Store, table: ReturnType<Store['table']>) => Promise<unknown>;
}

const ROWS = 100_000;
const ROUNDS = 5;
const TURN_MS = 500;
const VALUES = { 'f:v': new Uint8Array(100).fill(1) };
const anyKey = (): Uint8Array => hashedKey(Math.floor(Math.random() * ROWS));
const batchOf = (keyOf: (i: number) => Uint8Array): { put: Uint8Array; values: typeof VALUES }[] =>
  Array.from({ length: 1000 }, (_, i) => ({ put: keyOf(i), values: VALUES }));

const WORKLOADS: readonly Workload[] = [
  { title: 'gets, one at a time', callers: 1, call: (_, table) => table.get(anyKey()) },
  { title: 'gets, 32 under way', callers: 32, call: (_, table) => table.get(anyKey()) },
  {
    title: 'scans of 50 rows, 32 under way',
    callers: 32,
    call: (_, table) => table.scan({ start: anyKey(), limit: 50 }).toArray(),
  },
  { title: 'puts, one at a time', callers: 1, call: (_, table) => table.put(anyKey(), VALUES) },
  { title: 'puts, 64 under way', callers: 64, call: (_, table) => table.put(anyKey(), VALUES) },
  {
    title: 'one counter, 64 under way',
    callers: 64,
    call: (_, table) => table.increment('n', { 'f:n': 1 }),
  },
  {
    title: 'rows in batches of 1,000',
    callers: 1,
    rows: 1000,
    call: (_, table) => table.batch(batchOf(anyKey)),
  },
  {
    title: 'transactions of a get and a put, 32 under way',
    callers: 32,
    call: (db) =>
      db.transact(async (tx) => {
        await tx.table('t').get(anyKey());
        tx.table('t').put(anyKey(), VALUES);
      }),
  },
];

async function fill(db: Store): Promise<void> {
  await db.admin.createTable({ name: 't', families: ['f'] });
  for (let at = 0; at < ROWS; at += 1000) {
    await db.table('t').batch(
      batchOf((i) => hashedKey(at + i)),
      { throwOnError: true },
    );
  }
  await db.admin.flush('t');
}

/** Returns calls, or rows, a second. */
async function turn(db: Store, { callers, rows = 1, call }: Workload): Promise<number> {
  const table = db.table('t');
  const startMs = performance.now();
  let calls = 0;
  const caller = async (): Promise<void> => {
    for (; performance.now() < startMs + TURN_MS; calls++) await call(db, table);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return (1000 * calls * rows) / (performance.now() - startMs);
}

/** A process of its own for each contestant, so that none runs code that another has trained. */
async function serveTurns(role: string, folder: string): Promise<void> {
  const db: Store = role === 'open' ? await open(folder) : await openShared(folder);
  if (role !== 'second') await fill(db);
  process.on('message', (index: number) => {
    void turn(db, WORKLOADS[index]!).then((rate) => process.send!(rate));
  });
  process.send!(0);
}

async function main(saves: boolean): Promise<void> {
  const run = beginRun();
  const rows: string[][] = [];
  const top = mkdtempSync(path.join(tmpdir(), 'cellar-bench-shared-'));
  const children: ChildProcess[] = [];
  const answerOf = async (child: ChildProcess): Promise<number> =>
    (await once(child, 'message'))[0] as number;
  const start = async (role: string, name: string): Promise<ChildProcess> => {
    const child = fork(process.argv[1]!, [role, path.join(top, name)]);
    children.push(child);
    await answerOf(child);
    return child;
  };
  try {
    await start('holder', 'served');
    const contestants = [
      await start('open', 'plain'),
      await start('holder', 'held'),
      await start('second', 'served'),
    ];
    for (const [index, { title }] of WORKLOADS.entries()) {
      const rates = contestants.map((): number[] => []);
      // The first round is the warm-up.
      for (let round = 0; round <= ROUNDS; round++) {
        for (const [i, child] of contestants.entries()) {
          child.send(index);
          rates[i]!.push(await answerOf(child));
        }
      }
      const figures = rates.map((all) => formatFigure(spreadOf(all.slice(1)).median));
      rows.push([title, ...figures]);
    }
  } finally {
    await Promise.all(
      children.filter((child) => child.kill('SIGKILL')).map((child) => once(child, 'exit')),
    );
    rmSync(top, { recursive: true, force: true });
  }
  record('shared', run, markdown(['a second', '`open`', 'holder', 'second process'], rows), saves);
}

const options = { save: { type: 'boolean', default: false } } as const;
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [role, folder] = positionals;
await (folder === undefined ? main(values.save) : serveTurns(role!, folder));
