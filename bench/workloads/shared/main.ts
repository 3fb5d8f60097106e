/**
 * The rates of `open`, of a shared folder's holder and of a second process, beside a second
 * process of SQLite and of lmdb.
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
import { hashedKey } from '../../../src/cli/bench/rows.ts';
import { peerVersion } from '../../harness/common/peers.ts';
import { spreadOf } from '../../harness/common/stats.ts';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';
import { STORES } from './stores.ts';
import type { Store } from './stores.ts';

interface Workload {
  readonly title: string;
  readonly callers: number;
  /** Rows that one call counts for. */
  readonly rows?: number;
  readonly call: (store: Store) => unknown;
}

const ROWS = 100_000;
const ROUNDS = 5;
const TURN_MS = 300;
const WARM_UP_MS = 900;
const anyKey = (): Uint8Array => hashedKey(Math.floor(Math.random() * ROWS));
const keysOf = (keyOf: (i: number) => Uint8Array): Uint8Array[] =>
  Array.from({ length: 1000 }, (_, i) => keyOf(i));

async function get(store: Store): Promise<void> {
  const value = (await store.get(anyKey())) as Uint8Array | undefined;
  if (value?.length !== 100) throw new Error('a get has not found its value');
}

const WORKLOADS: readonly Workload[] = [
  { title: 'gets, one at a time', callers: 1, call: get },
  { title: 'gets, 32 under way', callers: 32, call: get },
  {
    title: 'scans of 50 rows, 32 under way',
    callers: 32,
    call: (store) => store.scan(anyKey(), 50),
  },
  {
    title: 'ten gets and a put, 32 under way',
    callers: 32,
    async call(store) {
      for (let i = 0; i < 10; i++) await get(store);
      await store.put(anyKey());
    },
  },
  { title: 'puts, one at a time', callers: 1, call: (store) => store.put(anyKey()) },
  { title: 'puts, 64 under way', callers: 64, call: (store) => store.put(anyKey()) },
  { title: 'one counter, 64 under way', callers: 64, call: (store) => store.increment() },
  {
    title: 'rows in batches of 1,000',
    callers: 1,
    rows: 1000,
    call: (store) => store.putAll(keysOf(anyKey)),
  },
  {
    title: 'transactions of a get and a put, 32 under way',
    callers: 32,
    call: (store) => store.transact(anyKey(), anyKey()),
  },
];

async function fill(store: Store): Promise<void> {
  for (let at = 0; at < ROWS; at += 1000) await store.putAll(keysOf((i) => hashedKey(at + i)));
  await store.settle();
}

/** Returns calls, or rows, a second. */
async function turn(
  store: Store,
  { callers, rows = 1, call }: Workload,
  ms: number,
): Promise<number> {
  const startMs = performance.now();
  let calls = 0;
  const caller = async (): Promise<void> => {
    for (; performance.now() < startMs + ms; calls++) await call(store);
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return (1000 * calls * rows) / (performance.now() - startMs);
}

/** A process of its own for each contestant, so that none runs code that another has trained. */
async function serveTurns(kind: string, role: string, folder: string): Promise<void> {
  const store = await STORES[kind]!(folder);
  if (role === 'first') await fill(store);
  process.on('message', ([index, ms]: [number, number]) => {
    void turn(store, WORKLOADS[index]!, ms).then((rate) => process.send!(rate));
  });
  process.send!(0);
}

async function main(saves: boolean): Promise<void> {
  const run = beginRun({
    'better-sqlite3': peerVersion('better-sqlite3'),
    lmdb: peerVersion('lmdb'),
  });
  const rows: string[][] = [];
  const top = mkdtempSync(path.join(tmpdir(), 'cellar-bench-shared-'));
  const children: ChildProcess[] = [];
  const answerOf = async (child: ChildProcess): Promise<number> =>
    (await once(child, 'message'))[0] as number;
  const start = async (kind: string, role: string, name: string): Promise<ChildProcess> => {
    const child = fork(process.argv[1]!, [kind, role, path.join(top, name)]);
    children.push(child);
    await answerOf(child);
    return child;
  };
  try {
    const contestants = [
      await start('open', 'first', 'plain'),
      await start('openShared', 'first', 'held'),
    ];
    for (const kind of ['openShared', 'sqlite', 'lmdb']) {
      await start(kind, 'first', kind);
      contestants.push(await start(kind, 'second', kind));
    }
    for (const [index, { title }] of WORKLOADS.entries()) {
      const rates = contestants.map((): number[] => []);
      // The first round is the warm-up.
      for (let round = 0; round <= ROUNDS; round++) {
        for (const [i, child] of contestants.entries()) {
          child.send([index, round === 0 ? WARM_UP_MS : TURN_MS]);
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
  const columns = ['a second', '`open`', 'holder', 'second process', 'SQLite', 'lmdb'];
  record('shared', run, markdown(columns, rows), saves);
}

const options = { save: { type: 'boolean', default: false } } as const;
const { values, positionals } = parseArgs({ options, allowPositionals: true });
const [kind, role, folder] = positionals;
await (folder === undefined ? main(values.save) : serveTurns(kind!, role!, folder));
