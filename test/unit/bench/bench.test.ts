/** The benchmark's own logic: what it asks of a store, and how samples become figures. */
import { describe, expect, test } from 'vitest';
import { StoreTurns } from '../../../bench/workloads/embedded/turns.ts';
import type { Store } from '../../../bench/workloads/embedded/store.ts';
import { figureOf, rankPeers, ratioOf } from '../../../bench/harness/report/figures.ts';
import {
  PLOTTED,
  compareHeadlines,
  describeSpeed,
  plotHeadlines,
} from '../../../bench/harness/report/headlines.ts';
import { countStandings } from '../../../bench/harness/report/page_tables.ts';
import { mergeRows } from '../../../bench/harness/report/results.ts';
import { partTables, replaceBlock } from '../../../bench/harness/report/tables.ts';
import { listWorkloads, parseOptions } from '../../../bench/harness/run/options.ts';
import type { Field, Unit } from '../../../bench/harness/run/plan.ts';
import { orderOfRound, runDataset } from '../../../bench/harness/run/turns.ts';
import type { Row } from '../../../bench/harness/run/turns.ts';
import { planPart } from '../../../bench/harness/run/workloads.ts';
import { plot as plotSoak } from '../../../bench/workloads/soak/report.mjs';

const text = (key: Uint8Array): string => Buffer.from(key).toString();
const SMALL = planPart('embedded', { rows: 0.005, time: 0.001 });

describe('the turns of a store', () => {
  const { layout, workloads } = SMALL.find(({ id }) => id === 'cached')!;
  const driverOver = (rows: Map<string, Uint8Array>, reads: string[]): StoreTurns => {
    const store: Store = {
      put: (key, record) => rows.set(text(key), record),
      putBatch: (keys, records) => keys.forEach((key, i) => rows.set(text(key), records[i])),
      read(key, found) {
        reads.push(text(key));
        if (rows.has(text(key))) found.push(rows.get(text(key)));
      },
      scan: () => 0,
      increment: () => undefined,
      close: () => undefined,
    };
    return new StoreTurns(store, layout, () => store);
  };
  const turns = workloads
    .filter(({ id }) => id === 'load' || id === 'first-reads')
    .flatMap((workload) => [...workload.warmUp, ...workload.turns])
    .filter(({ kind }) => kind !== 'restart');

  test('reads each loaded row once in the first reads, warm-up included', async () => {
    const [rows, reads] = [new Map<string, Uint8Array>(), [] as string[]];
    const driver = driverOver(rows, reads);
    for (const turn of turns) await driver.take(turn);
    expect(rows.size).toBe(layout.rows);
    expect(reads.toSorted()).toEqual([...rows.keys()].sort());
  });

  test('fails a store that does not return a row', async () => {
    await expect(driverOver(new Map(), []).take(turns.at(-1)!)).rejects.toThrow('does not match');
  });
});

test('stores alternate, and a failure costs only the figures that depend on it', async () => {
  const order: string[] = [];
  const field: Field = {
    names: ['good', 'no-load', 'no-scan'],
    versions: {},
    close: () => Promise.resolve(),
    enter: (name) =>
      Promise.resolve({
        name,
        close: () => Promise.resolve(),
        take(turn) {
          if (turn.kind === 'mix' && turn.mix.keys === 'uniform') order.push(name);
          const isScan = turn.kind === 'mix' && turn.mix.scan !== undefined;
          const fails = name === 'no-load' ? turn.kind === 'load' : name === 'no-scan' && isScan;
          return fails
            ? Promise.reject(new Error('no'))
            : Promise.resolve({ value: 1, seconds: 1 });
        },
      }),
  };
  const rows: Row[] = [];
  const { selects } = parseOptions(['--only', 'uniform,narrow/ycsb-e,narrow/memory']);
  await runDataset(SMALL[0]!, field, { selects, profile: false, onRow: (row) => rows.push(row) });
  expect(rows.map(({ id, samples }) => `${id} ${Object.keys(samples).sort().join()}`)).toEqual([
    'narrow/load good,no-scan',
    'narrow/uniform good,no-scan',
    'narrow/ycsb-e good',
    'narrow/memory good,no-scan',
  ]);
  expect(rows[2]!.failures).toEqual({ 'no-load': 'no', 'no-scan': 'no' });
  expect(order.slice(0, 4)).toEqual(['good', 'no-scan', 'no-scan', 'good']);
});

test.each([3, 6, 7])('each of %i stores follows each other one equally often', (count) => {
  const stores = [...'abcdefg'].slice(0, count);
  const rounds = Array.from({ length: 2 * count }, (_, round) => orderOfRound(stores, round));
  for (const order of rounds) expect(order.toSorted()).toEqual(stores);
  const pairs = rounds.flatMap((order) => order.slice(1).map((store, i) => order[i] + store));
  const all = stores.flatMap((a) => stores.filter((b) => b !== a).map((b) => a + b));
  expect(pairs.toSorted()).toEqual([...all, ...all].toSorted());
});

describe('figures', () => {
  const rowOf = (id: string, unit: Unit, values: Record<string, number[]>): Row => {
    const samples = Object.entries(values).map(
      ([name, own]) => [name, own.map((value, i) => ({ value, seconds: i + 1 }))] as const,
    );
    return { id, dataset: '', title: '', unit, samples: Object.fromEntries(samples), failures: {} };
  };
  const values = { cellar: [40], 'cellar:128': [99], a: [10], 'a:tuned': [20], b: [15] };

  test('a rate is weighted by time, and a duration is the median', () => {
    expect(figureOf(rowOf('', 'op/s', { a: [90, 0] }), 'a')).toBe(30);
    expect(figureOf(rowOf('', 'ms', { a: [90, 1, 2] }), 'a')).toBe(2);
  });

  test('each peer counts with its better setting, and a ratio above 1 is a win', () => {
    expect(rankPeers(rowOf('', 'op/s', values))).toEqual([
      { name: 'a', value: 20, tuned: true },
      { name: 'b', value: 15, tuned: false },
    ]);
    expect(ratioOf(rowOf('', 'op/s', values), 'cellar')).toBe(2);
    expect(ratioOf(rowOf('', 'ms', values), 'cellar')).toBe(0.25);
    expect(ratioOf(rowOf('', 'ms', { cellar: [1] }), 'cellar')).toBeNull();
  });

  test('a new row replaces its own and keeps the others that are still planned', () => {
    const [a, b, gone] = ['a', 'b', 'gone'].map((id) => rowOf(id, 'ms', {})) as [Row, Row, Row];
    const fresh = rowOf('b', 'ms', values);
    expect(mergeRows(['a', 'b', 'c'], [fresh], [gone, b, a])).toEqual([a, fresh]);
  });

  test('a partial run leaves the other rows under their own version and machine', () => {
    const saved = (title: string, cellar: string, cpu: string) => {
      const run = { cellar, date: 'a day', machine: { cpu }, loadBefore: 0, versions: {} };
      return { ...rowOf(title, 'ms', values), title, run };
    };
    const old = ['puts', 'gets'].map((id) => saved(id, '1.0.0', 'slow'));
    const rows = mergeRows(['puts', 'gets'], [saved('gets', '2.0.0', 'fast')], old);
    const words = partTables('guest', { rows }).match(/\d\.0\.0|slow|fast|puts|gets/g);
    expect(words.join(' ')).toBe('1.0.0 slow 1.0.0 puts 2.0.0 fast 2.0.0 gets');
  });

  test('only the marked block of a page is rewritten', () => {
    expect(replaceBlock('a <o>old</o> b', '<o>', '</o>', '$&')).toBe('a <o>\n\n$&\n\n</o> b');
    expect(() => replaceBlock('a </o>', '<o>', '</o>', '')).toThrow('markers');
  });
});

test('only --save saves, and unknown names are refused', () => {
  expect(parseOptions([]).save).toBe(false);
  expect(parseOptions(['--part', 'server', '--save']).save).toBe(true);
  for (const option of ['--only', '--part', '--stores', '--rows']) {
    expect(() => parseOptions([option, 'nope'])).toThrow(option);
  }
});

describe("the README's speeds", () => {
  const block = (name: string, ...lines: string[]): string =>
    `<!-- ${name}: written -->\n\nCellar 2.0.0, measured on a day\n\n${lines.join('\n')}\n\n<!-- /${name} -->`;
  const page = [
    '| by hand | ratio |\n|---|--:|\n| a | 2.0 |',
    block(
      'commands',
      '| MB/s | Cellar | `sqlite3` | ratio | synced copy | ratio |\n|---|',
      '| export | 300 | 200 | 1.5 | 600 | 0.50 |',
      '| backup | 900 | 450 | 2.0 | 300 | 3.0 |',
      '| tie | 300 | 300 | 1.0 | 200 | 1.5 |',
      '| far ahead | 2,000 | 1 | 2,000 | – | – |',
      '| no peer | 300 | – | – | – | – |',
    ),
    '## Server',
    block('server', '| a | ratio |\n|---|', '| gets | 2.0 |'),
  ].join('\n\n');
  const took = (value: number) => [{ value, seconds: 0 }];
  const samples = { cellar: took(8), lmdb: took(4), sqlite: took(2) };
  const rows = [
    { id: 'sessions/first-put', unit: 'ms', samples, run: { cellar: '1.0.0' } },
    { id: 'records/puts', unit: 'ms', samples: { lmdb: took(4) } },
  ];
  const sources = { resultOf: (part) => (part === 'server' ? null : { rows }), page };

  test('are of workloads that exist', () => {
    for (const { part, id } of PLOTTED.filter((one) => 'part' in one))
      expect(listWorkloads(part)).toContain(id);
  });

  test('are against the best peer, and say what was not measured', () => {
    expect(compareHeadlines(sources).map(({ note, ratio }) => [note, ratio])).toEqual([
      ['8 ms (SQLite: 2; lmdb: 4)', 0.25],
      ['not measured', null],
      ['not measured', null],
      ['300 MB/s (file copy: 600; SQLite: 200)', 0.5],
      ['900 MB/s (SQLite: 450; file copy: 300)', 2],
      ['not measured', null],
    ]);
    expect(plotHeadlines(sources)).toContain('>0.25 ×<');
    expect(describeSpeed(sources)).toMatch(
      /An export: 0\.50 × file copy\..*Cellar 1\.0\.0 and 2\.0\.0\./s,
    );
  });

  test('count each generated row before the server by its lowest ratio', () => {
    expect(describeSpeed(sources)).toMatch(/ahead in 2 of the 4 embedded rows.* behind in 1\./);
    expect(() => countStandings('## Servers')).toThrow('lacks');
  });
});

test('the soak plots its points', () => {
  const point = { written: 1, offered: 2, refused: 1, rssMib: 3, buffersMib: 1, heapMib: 1 };
  const rest = { sockets: 4, files: 5, readMs: 6, heldMs: 7 };
  const points = [0, 1, 2].map((second) => ({ second, ...point, ...rest }));
  expect(plotSoak(points, [1, 2], 'two cores')).toMatch(/^<svg.*Open descriptors/s);
});
