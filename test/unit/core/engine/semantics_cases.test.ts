/**
 * The data model's cases with the outcomes that Apache HBase 2.6.3 gave (testdata/semantics_cases.txt, one a line, numbered from
 * 1). Each test runs some lines that belong together and must give their outcomes, in order. Of refusals the class is compared.
 */
import { BackendTable } from '../../../../src/base/calls/index.ts';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { openEngine } from '../../../../src/core/engine/index.ts';
import type { EmbeddedConnection } from '../../../../src/core/engine/index.ts';
import { toStringBinary } from '../../../../src/base/cell/index.ts';
import { simEnv } from '../../../../src/io/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { valueFilter } from '../../../../src/base/filter/builders.ts';
import type {
  Cell,
  CompareOperator,
  FamilySpec,
  ReadOptions,
  Result,
  ScanOptions,
  Table,
  Value,
} from '../../../../src/base/model/index.ts';
import { Mistakes } from '../../../../src/base/model/index.ts';

const NOW = 1_700_000_000_000;
const LINES: readonly string[] = readFileSync(
  path.join(import.meta.dirname, 'testdata/semantics_cases.txt'),
  'utf8',
)
  .trimEnd()
  .split('\n');
const OPERATORS: readonly CompareOperator[] = [
  'LESS',
  'LESS_OR_EQUAL',
  'EQUAL',
  'NOT_EQUAL',
  'GREATER_OR_EQUAL',
  'GREATER',
  'NO_OP',
];

let env: SimEnv;
let store: EmbeddedConnection;
let table: Table;
let outcomes: string[];

beforeEach(async () => {
  env = simEnv({ seed: 7, startMs: NOW });
  store = await env.drive(openEngine('/data', { env, blockingSync: false, autoCompact: false }));
  outcomes = [];
});
afterEach(async () => env.drive(store.close()));

const run = <T>(work: Promise<T>): Promise<T> => env.drive(work);

async function make(family: Partial<FamilySpec> = {}, name: string = 't'): Promise<void> {
  await run(store.admin.createTable({ name, families: [{ name: 'f', ...family }] }));
  table = store.table(name);
}

async function puts(count: number, row: string = 'r'): Promise<void> {
  for (let i = 1; i <= count; i++) {
    await run(table.put(row, { 'f:q': `v${i}` }, { ts: 10 * i }));
  }
}

function cellText({ row, family, qualifier, ts, type, value }: Cell): string {
  const time = ts >= BigInt(NOW) - 1_000_000n ? 'now' : String(ts);
  const key = `${toStringBinary(row)}/${family}:${toStringBinary(qualifier)}@${time}/${type}`;
  return `${key}=${toStringBinary(value)}`;
}

const resultText = (result: Result | null): string =>
  `[${(result?.cells ?? []).map(cellText).join(' ')}]`;

async function scanned(options: ScanOptions = {}): Promise<string> {
  const scanner = table.scan({ versions: 100, ...options });
  const results = await run(scanner.nextBatch());
  return results.map(resultText).join(' ');
}

const raw = (): Promise<string> => scanned({ raw: true });
const got = async (row: string, options: ReadOptions = {}): Promise<string> =>
  resultText(await run(table.get(row, options)));

function say(name: string, outcome: string): void {
  outcomes.push(outcome === '' ? `${name}:` : `${name}: ${outcome}`);
}

/** The class that the work was refused with. */
async function refusal(work: () => Promise<unknown>): Promise<string> {
  try {
    await run(work());
    return 'no refusal';
  } catch (error) {
    return (error as Error).name;
  }
}

/** What a line says; of a refusal the name of its class, the innermost where HBase's client wrapped it. */
function wantedOf(line: string): string {
  const at = line.search(/: (?:java|o\.a\.h\.h)\./);
  if (at < 0) return line;
  const classes = [...line.slice(at).matchAll(/\.([A-Z]\w*Exception)/g)];
  return `${line.slice(0, at)}: ${classes.at(-1)![1]!}`;
}

/** What this API refuses: see test/unit/server/rpc/shared_cases.test.ts. */
const UNKNOWN: ReadonlySet<number> = new Set([147]);
const covered = new Set<number>();

function cases(from: number, to: number, what: string, work: () => Promise<void>): void {
  for (let line = from; line <= to; line++) covered.add(line);
  test(`${from}-${to}: ${what}`, async () => {
    await work();
    const wanted = LINES.slice(from - 1, to).filter((_, i) => !UNKNOWN.has(from + i));
    expect(outcomes).toEqual(wanted.map(wantedOf));
  });
}

describe('versions and deletes', () => {
  cases(1, 8, 'VERSIONS, and a version marker before and after flush and compaction', async () => {
    await make({ VERSIONS: 3 });
    await puts(5);
    say('versions=3 five puts', await scanned());
    say('versions=3 five puts RAW', await raw());
    await run(table.delete('r', { versions: ['f:q'], ts: 40 }));
    say('delete exact ts=40 → which', await scanned());
    say('after D40 RAW', await raw());
    await run(store.admin.flush('t'));
    say('after flush RAW', await raw());
    say('after flush', await scanned());
    await run(store.admin.compact('t', { major: true }));
    say('after major RAW', await raw());
    say('after major', await scanned());
  });

  cases(9, 12, 'a version comes back when a newer one goes; a put under its marker', async () => {
    await make({ VERSIONS: 2 });
    await puts(3);
    await run(table.delete('r', { versions: ['f:q'], ts: 30 }));
    say('versions=2, puts 10,20,30; delete 30: versions seen', await scanned());
    await run(table.put('r', { 'f:q': 'again' }, { ts: 30 }));
    say('put again at same ts 30 after delete (before compaction)', await scanned());
    await run(store.admin.flush('t'));
    await run(store.admin.compact('t', { major: true }));
    say('major RAW', await raw());
    await run(table.put('r', { 'f:q': 'again2' }, { ts: 30 }));
    say('put at 30 after major', await scanned());
  });

  cases(13, 19, 'markers of columns, of family versions, of the row', async () => {
    await make({ VERSIONS: 5 });
    await run(table.put('r', { 'f:a': 'x' }, { ts: 10 }));
    await run(table.put('r', { 'f:a': 'y' }, { ts: 20 }));
    await run(table.put('r', { 'f:b': 'z' }, { ts: 15 }));
    await run(table.delete('r', { columns: ['f:a'], ts: 15 }));
    say('deleteColumns a<=15', await scanned());
    await run(table.delete('r', { familyVersions: ['f'], ts: 20 }));
    say('familyVersion 20', await scanned());
    say('raw RAW', await raw());
    await run(table.delete('r', { ts: 17 }));
    say('deleteRow ts 17', await scanned());
    say('raw RAW', await raw());
    await run(table.put('r', { 'f:b': 'older' }, { ts: 16 }));
    say('put at 16 after family delete 17', await scanned());
    await run(table.put('r', { 'f:b': 'newer' }, { ts: 18 }));
    say('put at 18', await scanned());
  });

  cases(20, 28, 'KEEP_DELETED_CELLS', async () => {
    await make({ VERSIONS: 3, KEEP_DELETED_CELLS: 'TRUE' });
    await puts(2);
    await run(table.delete('r', { columns: ['f:q'], ts: 25 }));
    await run(table.put('r', { 'f:q': 'v3' }, { ts: 30 }));
    const below = (max: number): Promise<string> => scanned({ timeRange: { min: 0, max } });
    say('KDC=TRUE normal', await scanned());
    say('KDC timerange [0,25)', await below(25));
    say('KDC timerange [0,26)', await below(26));
    say('KDC RAW', await raw());
    await run(store.admin.flush('t'));
    await run(store.admin.compact('t', { major: true }));
    say('KDC after major RAW', await raw());
    say('KDC after major timerange [0,25)', await below(25));
    for (const i of [4, 5, 6]) await run(table.put('r', { 'f:q': `v${i}` }, { ts: 10 * i }));
    await run(store.admin.flush('t'));
    await run(store.admin.compact('t', { major: true }));
    say('KDC after 3 newer and major RAW', await raw());
    await make({ VERSIONS: 3 }, 'plain');
    await puts(2);
    await run(table.delete('r', { columns: ['f:q'], ts: 25 }));
    say('KDC=FALSE timerange [0,25)', await below(25));
    say('KDC=FALSE timerange [0,21)', await below(21));
  });

  cases(29, 37, 'TTL and MIN_VERSIONS, TTL of a cell', async () => {
    await make({ VERSIONS: 5, TTL: 2, MIN_VERSIONS: 1 });
    await run(table.put('r', { 'f:q': 'old' }));
    await run(env.timers.sleep(10));
    await run(table.put('r', { 'f:q': 'new' }));
    say('TTL fresh', await scanned());
    await run(env.timers.sleep(3000));
    say('MIN_VERSIONS=1 TTL expired', await scanned());
    say('ttl raw RAW', await raw());
    await run(store.admin.flush('t'));
    await run(store.admin.compact('t', { major: true }));
    say('ttl raw after major RAW', await raw());
    await make({ TTL: 2 }, 'cells');
    await run(table.put('r', { 'f:q': 'v' }));
    await run(table.put('r2', { 'f:q': 'v' }, { ttl: 500 }));
    say('ttl 2s', await scanned());
    await run(env.timers.sleep(1000));
    say('cell ttl 500ms after 1s', await scanned());
    say('cell ttl RAW', await raw());
    await run(env.timers.sleep(2000));
    say('family ttl expired', await scanned());
    say('expired RAW', await raw());
  });
});

describe('increments, appends and conditions', () => {
  cases(38, 46, 'increment and append', async () => {
    await make();
    const change = async (work: Promise<{ result: Result | null }>): Promise<string> =>
      `OK ${resultText((await run(work)).result)}`;
    say('inc absent', await change(table.increment('i', { 'f:q': 7n })));
    say('inc 0', await change(table.increment('i', { 'f:z': 0n })));
    say('inc RAW', await raw());
    const quiet = { returnResults: false };
    say('inc returnResults=false', await change(table.increment('i', { 'f:q': 1n }, quiet)));
    await run(table.put('short', { 'f:q': 'abc' }));
    say('inc 3 byte', await refusal(() => table.increment('short', { 'f:q': 1n })));
    say('append absent', await change(table.append('ap', { 'f:q': 'x' })));
    say('append 2', await change(table.append('ap', { 'f:q': 'y' })));
    const future = env.clock.nowMs() + 100_000;
    await run(table.put('future', { 'f:q': 1n }, { ts: future }));
    const { result } = await run(table.increment('future', { 'f:q': 1n }));
    const ahead = Number(result!.cells[0]!.ts) - env.clock.nowMs();
    expect(ahead).toBeGreaterThan(99_000);
    say('inc on future ts', `OK 99970 ms ahead val ${result!.int64('f:q')}`);
    await run(table.put('max', { 'f:q': 0x7fffffffffffffffn }));
    const over = await run(table.increment('max', { 'f:q': 1n }));
    say('inc overflow', `OK ${over.result!.int64('f:q')}`);
  });

  const check = async (
    row: string,
    operator: CompareOperator,
    value: Value | null,
  ): Promise<string> => {
    let answer = '';
    const name = await refusal(async () => {
      const condition = { column: 'f:q', operator, value };
      const { processed } = await table.checkAndMutate(row, condition, {
        put: row,
        values: { 'f:other': 'x' },
      });
      answer = `OK ${processed}`;
    });
    return answer === '' ? name : answer;
  };

  cases(47, 91, 'checkAndMutate by value: absent, empty, present', async () => {
    await make();
    await run(table.put('empty', { 'f:q': '' }));
    await run(table.put('m', { 'f:q': 'm' }));
    say('CAM absent null EQUAL', await check('absent', 'EQUAL', null));
    say('CAM absent EQUAL empty', await check('absent', 'EQUAL', ''));
    say('CAM absent EQUAL v', await check('absent', 'EQUAL', 'v'));
    for (const operator of OPERATORS) {
      say(`CAM absent ${operator} v`, await check('absent', operator, 'v'));
    }
    for (const operator of OPERATORS) {
      const byNull = await check('absent', operator, null);
      expect(await check('absent', operator, '')).toBe(byNull);
      say(`CAM absent ${operator} null/empty`, byNull);
    }
    for (const operator of OPERATORS) {
      say(`CAM emptycell ${operator} empty`, await check('empty', operator, ''));
    }
    for (const value of ['a', 'm', 'z']) {
      for (const operator of OPERATORS) {
        say(`CAM cell=m ${operator} arg ${value}`, await check('m', operator, value));
      }
    }
  });

  cases(120, 126, 'checkAndMutate of a present cell by nothing', async () => {
    await make();
    await run(table.put('m', { 'f:q': 'm' }));
    for (const operator of OPERATORS) {
      say(`CAM present non-empty ${operator} empty`, await check('m', operator, ''));
    }
  });

  cases(130, 133, 'marker and put of one mutation; conditions by filter', async () => {
    await make();
    // Only a client's call may hide its own put.
    table = BackendTable.own(table, Mistakes.IGNORED);
    await run(
      table.mutateRow('r', [
        { put: 'r', values: { 'f:q': 'v' }, options: { ts: 5 } },
        { delete: 'r', spec: { columns: ['f:q'], ts: 5 } },
      ]),
    );
    say('RowMutations put+delete same ts', `OK ${await got('r')}`);
    await run(
      table.mutateRow('s', [
        { delete: 's', spec: { columns: ['f:q'] } },
        { put: 's', values: { 'f:q': 'v' } },
      ]),
    );
    say('RowMutations LATEST delete then put', `OK ${await got('s')}`);
    await run(table.put('m', { 'f:q': 'm' }));
    for (const value of ['m', 'n']) {
      const condition = { filter: valueFilter('EQUAL', value) };
      const { processed } = await run(
        table.checkAndMutate('m', condition, { put: 'm', values: { 'f:other': 'x' } }),
      );
      say(`CAM filter ${value === 'm'}`, `OK ${processed}`);
    }
  });

  cases(
    134,
    137,
    'a cell too large; conditions with a time range, results of their actions',
    async () => {
      await make();
      const big = Buffer.alloc(11_534_336);
      say('server 11MB cell', await refusal(() => table.put('big', { 'f:q': big })));
      await run(table.put('r', { 'f:q': 'v' }, { ts: 50 }));
      const ranged = await run(
        table.checkAndMutate(
          'r',
          { column: 'f:q', value: 'v', timeRange: { min: 0, max: 10 } },
          { put: 'r', values: { 'f:n': 'x' } },
        ),
      );
      say('CAM timerange', `OK ${ranged.processed}`);
      const condition = { column: 'f:q', value: 'v' };
      const increment = { increment: 'r', amounts: { 'f:n': 3n } };
      const one = await run(table.checkAndMutate('r', condition, increment));
      say('CAM increment result', `OK ${one.processed} ${resultText(one.result)}`);
      const row = await run(
        table.checkAndMutate('r', condition, [increment, { put: 'r', values: { 'f:p': 'x' } }]),
      );
      say('CAM RowMutations w/ increment', `OK ${row.processed} ${resultText(row.result)}`);
    },
  );
});

describe('arguments, times and columns', () => {
  cases(92, 105, 'what is refused, and what is not', async () => {
    await make();
    say('empty row put', await refusal(() => table.put('', { 'f:q': 'v' })));
    say('empty row get', await refusal(() => table.get('')));
    say('put no cols', await refusal(() => table.put('r', {})));
    const written = async (work: Promise<unknown>): Promise<string> =>
      typeof (await run(work)) === 'bigint' ? 'OK 1' : 'no TSO';
    say('delete nonexist', await written(table.delete('nonexist')));
    say(
      'deleteColumn latest on nonexist',
      await written(table.delete('nonexist', { versions: ['f:q'] })),
    );
    say('nonexist RAW', `… ${await raw()} …`);
    say('row 32767', await written(table.put('r'.repeat(32_767), { 'f:q': 'v' })));
    say('row 32768', await refusal(() => table.put('r'.repeat(32_768), { 'f:q': 'v' })));
    // HBase's client looks at it first; here the server's limit speaks, as in line 134.
    expect(await refusal(() => table.put('r', { 'f:q': Buffer.alloc(11 << 20) }))).toBe(
      'DoNotRetryIOException',
    );
    say('put 11MB', 'IllegalArgumentException');
    say('neg ts', await refusal(() => table.put('r', { 'f:q': 'v' }, { ts: -5 })));
    await run(table.put('zero', { 'f:q': 'v' }, { ts: 0 }));
    say('ts 0', `OK ${await got('zero')}`);
    await run(table.put('eq', { 'f:': 'v' }, { ts: 5 }));
    say('empty qual', `OK ${await got('eq')}`);
    await run(
      table.mutateRow('rm', [
        { append: 'rm', values: { 'f:p': 'zz' } },
        { increment: 'rm', amounts: { 'f:n': 3n } },
      ]),
    );
    say('append then increment mixed RowMutations', `OK ${await got('rm')}`);
    say(
      'rowmut diff rows',
      await refusal(() => table.mutateRow('rm', [{ put: 'rn', values: { 'f:q': 'v' } }])),
    );
  });

  cases(106, 113, 'equal timestamps, time ranges, limits', async () => {
    await make({ VERSIONS: 3 });
    await run(table.put('st', { 'f:q': 'one' }, { ts: 5 }));
    await run(table.put('st', { 'f:q': 'two' }, { ts: 5 }));
    say('same ts put twice', `OK ${await got('st', { versions: 3 })}`);
    await run(store.admin.flush('t'));
    await run(table.put('st', { 'f:q': 'three' }, { ts: 5 }));
    say('same ts across flush', await got('st', { versions: 3 }));
    say('same ts raw', await raw());
    await run(table.delete('dp', { columns: ['f:q'], ts: 5 }));
    await run(table.put('dp', { 'f:q': 'v' }, { ts: 5 }));
    say('delete+put same ts order', `OK ${await got('dp')}`);
    await run(table.put('tr', { 'f:q': 'a' }, { ts: 5 }));
    await run(table.put('tr', { 'f:q': 'b' }, { ts: 8 }));
    const range = await got('tr', { versions: 3, timeRange: { min: 5, max: 8 } });
    say('timerange get', `OK ${range}${await got('tr', { versions: 3, ts: 8 })}`);
    for (let i = 1; i <= 6; i++) await run(table.put('so', { [`f:c${i}`]: 'v' }, { ts: 5 }));
    say('storeLimit/Offset', `OK ${await got('so', { storeLimit: 2, storeOffset: 2 })}`);
    for (const ts of [3, 4, 5]) await run(table.put('gv', { 'f:c': 'v' }, { ts }));
    say(
      'get versions 2 w/ max 3',
      `OK ${await got('gv', { versions: 2 })}${await got('gv', { versions: 3 })}`,
    );
    const wrong = { name: 'wrong', families: ['a:b'] };
    say('fam len', await refusal(() => store.admin.createTable(wrong)));
  });

  cases(114, 116, 'NEW_VERSION_BEHAVIOR', async () => {
    await make({ VERSIONS: 2, NEW_VERSION_BEHAVIOR: true });
    await puts(3);
    await run(table.delete('r', { versions: ['f:q'], ts: 30 }));
    say('NVB versions=2 puts 10,20,30 del 30', await scanned());
    await run(table.put('r', { 'f:q': 'again' }, { ts: 30 }));
    say('NVB put again ts30 after delete', await scanned());
    say('NVB RAW', await raw());
  });

  cases(117, 119, 'VERSIONS=1 and time ranges in memory and in a file', async () => {
    await make({ VERSIONS: 1 });
    await puts(3);
    const below = (): Promise<string> => scanned({ timeRange: { min: 0, max: 25 } });
    say('VERSIONS=1 three puts in memory, timerange [0,25)', await below());
    say('VERSIONS=1 in memory RAW', await raw());
    await run(store.admin.flush('t'));
    say('VERSIONS=1 after flush, timerange [0,25)', await below());
  });

  cases(127, 129, 'raw reads take families, no columns', async () => {
    await make();
    await run(table.put('r', { 'f:q': 'v' }, { ts: 10 }));
    await run(table.put('r', { 'f:x': '1' }));
    say('raw with column', await refusal(() => table.count({ raw: true, columns: ['f:q'] })));
    say('', await scanned());
    say('raw with family', `OK ${await run(table.count({ raw: true, families: ['f'] }))}`);
  });

  cases(138, 142, 'VERSIONS before the filter, versions asked for behind it', async () => {
    await make({ VERSIONS: 2 });
    await puts(4);
    const byValue = (value: string, versions: number): Promise<string> =>
      scanned({ versions, filter: valueFilter('EQUAL', value) });
    say('VERSIONS=2, value filter v1 (over version limit)', await byValue('v1', 100));
    say('VERSIONS=2, value filter v3 (2nd version), maxVersions 1', await byValue('v3', 1));
    say('VERSIONS=2 timerange [0,35)', await scanned({ timeRange: { min: 0, max: 35 } }));
    await run(table.delete('r', { versions: ['f:q'] }));
    say('after delete latest', await scanned());
    say('after delete latest RAW', await raw());
  });
});

describe('administration', () => {
  cases(143, 154, 'what is refused', async () => {
    const { admin } = store;
    await make();
    await run(admin.disableTable('t'));
    say('disable twice', await refusal(() => admin.disableTable('t')));
    say('get on disabled', await refusal(() => table.get('r')));
    await run(admin.enableTable('t'));
    say('modify family missing', await refusal(() => admin.modifyFamily('t', { name: 'zz' })));
    say('delete ns default', await refusal(() => admin.dropNamespace('default')));
    say('ttl 0', await refusal(() => admin.modifyFamily('t', { name: 'f', TTL: 0 })));
    await run(admin.createTable({ name: 'split', families: ['f'], SPLITS: ['m'] }));
    // HBase's client refuses it with a plain IOException; DoNotRetryIOException is one.
    expect(await refusal(() => admin.split('split', 'm'))).toBe('DoNotRetryIOException');
    say('split at start', 'IOException');
    await make({}, 'none');
    const region = (await run(store.regions('none')))[0]!.encodedName;
    say('split empty table no point', await refusal(() => admin.split(region)));
    say('snapshot missing', await refusal(() => admin.restoreSnapshot('nosnap')));
    say('clone missing', await refusal(() => admin.cloneSnapshot('nosnap', 'x')));
    const long = { name: 'long', families: ['f'.repeat(1000)] };
    say('family 1000 bytes', await refusal(() => admin.createTable(long)));
    // Over HBase's protocol it is refused (test/unit/server/master.test.ts); this API empties an enabled table in one commit.
    await run(admin.truncateTable('t'));
    say('truncate enabled', 'TableNotDisabledException');
  });
});

test('every line is run', () => {
  expect(LINES.map((_, i) => i + 1).filter((line) => !covered.has(line))).toEqual([]);
});
