/** Every workload of `npm run bench`, in the order in which it runs. */
import { planApplications } from '../../workloads/applications/workloads.ts';
import { planLevel } from '../../workloads/level/workloads.ts';
import { planQueries } from '../../workloads/queries/workloads.ts';
import { planTransactions } from '../../workloads/transactions/workloads.ts';
import type { Dataset, Layout, Mix, Scale, Timing, Turn, Unit, Workload } from './plan.ts';

export const PARTS = [
  'embedded',
  'applications',
  'transactions',
  'level',
  'queries',
  'guest',
  'outgrown',
  'cliffs',
  'backups',
  'server',
  'large',
] as const;
export type Part = (typeof PARTS)[number];

/** Operations under way at a time. */
export const CALLERS = 32;

const EMBEDDED: Timing = { warmMs: 1000, turnMs: 400, turns: 4 };
const APPLICATIONS: Timing = { warmMs: 800, turnMs: 300, turns: 4 };
const TRANSACTIONS: Timing = { warmMs: 2000, turnMs: 300, turns: 6 };
const QUERIES: Timing = { warmMs: 2000, turnMs: 200, turns: 5 };
const SERVER: Timing = { warmMs: 1500, turnMs: 600, turns: 3 };
const CLIFFS: Timing = { warmMs: 1200, turnMs: 250, turns: 4 };
const OUTGROWN: Timing = { warmMs: 2000, turnMs: 1000, turns: 4 };
/** With three stores in turn, a workload lasts beyond the default interval of one minute. */
const BACKUPS: Timing = { warmMs: 2000, turnMs: 2000, turns: 10 };
const GUEST: Timing = { warmMs: 0, turnMs: 60_000, turns: 1 };
/** Long enough for the JVMs of client and server to compile their hot paths. */
const JVM_WARM_MS = 8000;
/** A load is not cut into short turns: a store would use the pauses to compact, or take them for its end. */
const ROWS_PER_TURN_MAX = 1_000_000;
/** Cellar puts larger compactions off until a load has been over for a while. */
const QUIET_MS = 7000;
const ROWS_MIN = 1000;

const UNIFORM: Mix = { callers: CALLERS, keys: 'uniform', read: 1 };
const YCSB_C: Mix = { callers: CALLERS, keys: 'zipf', read: 1 };
const YCSB_B: Mix = { callers: CALLERS, keys: 'zipf', read: 0.95, update: 0.05 };
const YCSB_A: Mix = { callers: CALLERS, keys: 'zipf', read: 0.5, update: 0.5 };
const YCSB_E: Mix = { callers: CALLERS, keys: 'zipf', scan: 0.95, insert: 0.05 };
const SCANS: Mix = { callers: CALLERS, keys: 'uniform', scan: 1, scanRows: 50 };
const PUTS: Mix = { callers: 64, keys: 'ascending', insert: 1 };
const COUNTER: Mix = { callers: 64, keys: 'one', increment: 1 };

/** Returns the datasets of a part. A workload's full name is `dataset/workload`. */
export function planPart(part: Part, scale: Scale): Dataset[] {
  if (part === 'level') return planLevel(scale, CALLERS);
  const base = {
    embedded: EMBEDDED,
    applications: APPLICATIONS,
    transactions: TRANSACTIONS,
    queries: QUERIES,
    guest: GUEST,
    outgrown: OUTGROWN,
    large: OUTGROWN,
    cliffs: CLIFFS,
    backups: BACKUPS,
    server: SERVER,
  }[part];
  const timing = { ...base, warmMs: base.warmMs * scale.time, turnMs: base.turnMs * scale.time };
  const layout = (rows: number, columns = 1, valueLength = 100): Layout => ({
    rows: Math.max(ROWS_MIN, Math.round(rows * scale.rows)),
    columns,
    valueLength,
  });
  const quietly = (planned: Dataset): Dataset => ({
    ...planned,
    workloads: planned.workloads.map((one) =>
      one.loads ? { ...one, quietMs: QUIET_MS * Math.min(1, scale.time) } : one,
    ),
  });
  if (part === 'guest') return [guest(layout(50_000, 1, 1000), timing)];
  if (part === 'large') return [quietly(grown(layout(12_000_000), timing))];
  if (part === 'transactions') return planTransactions(timing, scale, CALLERS);
  if (part === 'applications') return planApplications(timing, scale);
  if (part === 'queries') return planQueries(timing, scale);
  if (part === 'cliffs') return [cliffs(layout(30_000, 10, 40), timing)];
  if (part === 'backups') return [backedUp({ ...layout(0), rows: 0 }, timing)];
  if (part === 'outgrown') {
    return [quietly(outgrown({ ...layout(1_000_000, 10, 40), isText: true }, timing))];
  }
  if (part === 'server') {
    // A fifth of the embedded tables: HBase alone would take minutes to load those.
    return [
      smallServer(layout(100_000), timing, JVM_WARM_MS * scale.time),
      headline('narrow', layout(200_000), timing),
      headline('wide', layout(60_000, 10, 40), timing),
      filtered(layout(100_000, 10, 10), { ...timing, warmMs: JVM_WARM_MS * scale.time }),
    ].map(quietly);
  }
  return [
    // SQLite is here for its real columns; its two loads of this table would be the longest of the run.
    {
      ...headline('narrow', layout(1_000_000), timing, withOwnFlushes),
      without: ['sqlite', 'sqlite:tuned'],
    },
    headline('wide', layout(300_000, 10, 40), timing, withOwnFlushes),
    cached(layout(200_000), timing),
    empty({ ...layout(0), rows: 0 }, timing),
  ].map(quietly);
}

/** Makes a workload pay for the flushes of its own writes, and for none of an earlier workload. */
function withOwnFlushes(workload: Workload): Workload {
  const drained: Turn[] = [{ kind: 'drain' }, { kind: 'settle' }];
  const { warmUp, turns } = workload;
  return { ...workload, warmUp: [...drained, ...warmUp], turns: [...turns, ...turns, ...drained] };
}

function headline(
  id: string,
  layout: Layout,
  timing: Timing,
  updating = (workload: Workload): Workload => workload,
): Dataset {
  return dataset(id, layout, [
    load(layout),
    mixed('uniform', 'uniform point reads', UNIFORM, timing),
    mixed('ycsb-c', 'YCSB C: Zipf reads', YCSB_C, timing),
    updating(mixed('ycsb-b', 'YCSB B: 5 % updates', YCSB_B, timing)),
    updating(mixed('ycsb-a', 'YCSB A: 50 % updates', YCSB_A, timing)),
    mixed('ycsb-e', 'YCSB E: short scans', YCSB_E, timing),
    peakMemory('memory', 'peak resident memory'),
  ]);
}

function cached(layout: Layout, timing: Timing): Dataset {
  const [first, ...rest] = slices('read-once', layout.rows, 5);
  const warmUp: Turn[] = [{ kind: 'restart' }, first!];
  return dataset('cached', layout, [
    load(layout),
    { id: 'first-reads', title: 'first reads of random keys', unit: 'op/s', warmUp, turns: rest },
    mixed('missing', 'missing keys', { ...UNIFORM, keys: 'missing' }, timing),
    repeated('reopen', 'reopen after a clean close', 'ms', { kind: 'reopen' }, 5),
    repeated('close', 'clean close', 'ms', { kind: 'close' }, 3),
  ]);
}

function empty(layout: Layout, timing: Timing): Dataset {
  return dataset('empty', layout, [
    mixed('puts', 'durable puts, 64 writers, ascending keys', PUTS, timing),
    mixed('counter', 'hot counter, 64 writers', COUNTER, timing),
  ]);
}

function backedUp(layout: Layout, timing: Timing): Dataset {
  return dataset('backups', layout, [
    mixed('writers', 'durable puts, 64 writers, ascending keys', PUTS, timing),
  ]);
}

function guest(layout: Layout, { turnMs: ms }: Timing): Dataset {
  const once = (id: string, title: string, unit: Unit, turn: Turn): Workload =>
    repeated(id, title, unit, turn, 1);
  return dataset('guest', layout, [
    load(layout),
    once('delay', 'longest delay of the event loop', 'ms', { kind: 'serve', ms }),
    once('memory', 'peak anonymous memory under load', 'MiB', {
      kind: 'served',
      cost: 'peakMebibytes',
    }),
    once('cpu', 'processor under load', '% of a core', { kind: 'served', cost: 'cpuPercent' }),
    once('idle-memory', 'anonymous memory after an idle minute', 'MiB', {
      kind: 'idle-memory',
      ms,
    }),
    once('idle-cpu', 'processor when idle', '% of a core', { kind: 'idle-cpu', ms: ms / 6 }),
  ]);
}

function grown(layout: Layout, timing: Timing): Dataset {
  const cold: Turn[] = [
    { kind: 'cold-restart' },
    { kind: 'mix', mix: UNIFORM, ms: timing.turns * timing.turnMs },
  ];
  return dataset('grown', layout, [
    { ...load(layout), turns: slices('load', layout.rows, 1) },
    peakMemory('load-memory', 'peak resident memory during the load'),
    mixed('uniform', 'uniform point reads', UNIFORM, timing),
    mixed('missing', 'missing keys', { ...UNIFORM, keys: 'missing' }, timing),
    mixed('scans', 'scans of 50 rows', SCANS, timing),
    peakMemory('memory', 'peak resident memory after those reads'),
    {
      id: 'cold',
      title: 'uniform point reads from a cold disk',
      unit: 'op/s',
      warmUp: [],
      turns: [...cold, ...cold],
    },
  ]);
}

function outgrown(layout: Layout, timing: Timing): Dataset {
  const overwrite: Turn = { kind: 'overwrite', rows: layout.rows / 2 };
  return dataset('outgrown', layout, [
    load(layout),
    repeated('disk', 'bytes on the disk', 'MiB', { kind: 'disk' }, 1),
    repeated('written', 'bytes written', 'MiB', { kind: 'written' }, 1),
    mixed('uniform', 'uniform point reads', UNIFORM, timing),
    mixed('scans', 'scans of 50 rows', SCANS, timing),
    repeated('overwrite', 'overwrites in batches of 100', 'rows/s', overwrite, 1),
    repeated('get-wait', '99th percentile of gets beside them', 'ms', { kind: 'get-wait' }, 1),
  ]);
}

function cliffs(layout: Layout, timing: Timing): Dataset {
  const loaded = load(layout);
  return dataset('cliffs', layout, [
    { ...loaded, turns: [...loaded.turns, { kind: 'flush' }] },
    mixed('gets', 'gets', UNIFORM, timing),
    mixed('scans', 'scans of 50 rows', SCANS, timing),
  ]);
}

/** Runs first on the servers, so it also warms their JVMs for the larger tables. */
function smallServer(layout: Layout, timing: Timing, warmMs: number): Dataset {
  const lone = { callers: 1, keys: 'uniform' } as const;
  const mix: Mix = { ...UNIFORM, read: 0.5, update: 0.5 };
  return dataset('small', layout, [
    repeated('start', 'start to first response', 'ms', { kind: 'start' }, 1),
    load(layout),
    mixed('mixed', 'uniform reads and updates', mix, { ...timing, warmMs }),
    peakMemory('memory', 'peak resident memory'),
    mixed('lone-get', 'gets, one thread', { ...lone, read: 1 }, timing),
    mixed('lone-put', 'puts, one thread', { ...lone, update: 1 }, timing),
    mixed('counter', 'hot counter, 64 threads', COUNTER, timing),
  ]);
}

function filtered(layout: Layout, { warmMs, turnMs, turns }: Timing): Dataset {
  const title = 'flushed, then scanned with a SingleColumnValueFilter that passes 1 %';
  const warmUp: Turn[] = [{ kind: 'flush' }, { kind: 'settle' }, { kind: 'search', ms: warmMs }];
  return dataset('filtered', layout, [
    load(layout),
    { ...repeated('search', title, 'rows/s', { kind: 'search', ms: turnMs }, 2 * turns), warmUp },
  ]);
}

function dataset(id: string, layout: Layout, workloads: readonly Workload[]): Dataset {
  const { rows, columns, valueLength } = layout;
  const shape =
    columns === 1 ? `one ${valueLength}-byte value` : `${columns} columns of ${valueLength} bytes`;
  const title = rows === 0 ? 'an empty store' : `${rows.toLocaleString('en')} rows of ${shape}`;
  return { id, title, layout, workloads };
}

function load({ rows }: Layout): Workload {
  const turns = slices('load', rows, Math.ceil(rows / ROWS_PER_TURN_MAX));
  const title = 'load in batches of 1,000';
  return { id: 'load', title, unit: 'rows/s', loads: true, warmUp: [], turns };
}

function mixed(id: string, title: string, mix: Mix, timing: Timing): Workload {
  const turn: Turn = { kind: 'mix', mix, ms: timing.turnMs };
  const warmUp: Turn[] = [{ kind: 'mix', mix, ms: timing.warmMs }];
  return { ...repeated(id, title, 'op/s', turn, timing.turns), warmUp };
}

const peakMemory = (id: string, title: string): Workload =>
  repeated(id, title, 'MiB', { kind: 'memory' }, 1);

function repeated(id: string, title: string, unit: Unit, turn: Turn, count: number): Workload {
  return { id, title, unit, warmUp: [], turns: Array.from({ length: count }, () => turn) };
}

function slices(kind: 'load' | 'read-once', rows: number, count: number): Turn[] {
  const edge = (i: number): number => Math.floor((rows * i) / count);
  return Array.from({ length: count }, (_, i) => ({ kind, from: edge(i), to: edge(i + 1) }));
}
