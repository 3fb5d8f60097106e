/** One table of commands that print the same on a folder, on a server and on Apache HBase. */
import { describe, expect, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { HBASE_URL } from '../../support/backends.ts';
import { masked } from '../../support/cli.ts';
import { TARGETS, onFolder, onHBase } from '../../support/cli_targets.ts';
import type { Reached, TargetCase } from '../../support/cli_targets.ts';

const TIMEOUT_MS = 240_000;

/** A command, its standard output, and for a failure its status and standard error. */
type Step = readonly [string, string | RegExp, number?, RegExp?];

const HEAD = 'ROW COLUMN+CELL\n';
const RAW = `${HEAD} a column=f:q, timestamp=20, value=two
 a column=f:q, timestamp=10, value=one
 n column=f:q, timestamp=30, type=DeleteColumn
 n column=f:q, timestamp=10, value=\\x00\\xFF
 z column=f:q, timestamp=40, value=last
3 row(s)\n`;
const NO_TABLE = /^TableNotFoundException: .*@_none/;

const copyThrough = (format: string): Step[] => [
  [`export @ /${format} --raw --format ${format}`, /^@: 3 row\(s\), 5 cell\(s\), 1 marker\(s\), /],
  [`import /${format} --table @_${format} --create`, `@_${format}: 4 put(s), 1 marker(s)\n`],
  [`scan @_${format} --raw --versions ALL`, RAW],
];

const EVERYWHERE: readonly Step[] = [
  [
    'create @ SPLITS=m,t f VERSIONS=3 KEEP_DELETED_CELLS=TRUE g KEEP_DELETED_CELLS=TRUE',
    'Created table @\n',
  ],
  ['create @ f', '', 1, /^TableExistsException/],
  ['list @.*', '@\n'],
  ['exists @', 'Table @ does exist\n'],
  ['exists @_none', 'Table @_none does not exist\n', 1],
  ['describe @', /^Table @ is ENABLED\n[^]*NAME => 'f'.*VERSIONS => '3'[^]*NAME => 'g'/],
  ['put @ a f:q one --ts 10', 'Put 1 cell of row a\n'],
  ['put @ a f:q two --ts 20', 'Put 1 cell of row a\n'],
  ['put @ n f:q \\x00\\xFF --ts 10', 'Put 1 cell of row n\n'],
  ['put @ z f:q last --ts 40', 'Put 1 cell of row z\n'],
  ['delete @ n f:q --ts 30', 'Deleted f:q of row n\n'],
  ['put @ a nope:q v', '', 1, /^NoSuchColumnFamilyException: .*nope/],
  ['get @ a', 'COLUMN CELL\n f:q timestamp=20, value=two\n1 row(s)\n'],
  ['get @ a --versions 3 --format value', 'two\none\n'],
  ['scan @ --reversed --format csv', 'row,f:q\nz,last\na,two\n'],
  [`scan @ --filter "ValueFilter(=,'binary:last')" --format jsonl`, '{"row":"z","f:q":"last"}\n'],
  ['scan @ --raw --versions ALL', RAW],
  ['count @', '2 row(s)\n'],
  ['count @ --prefix z --json', '{"count":1,"table":"@"}\n'],
  ...['get @_none r', 'scan @_none', 'count @_none', 'put @_none r f:q v', 'describe @_none']
    .concat('flush @_none', 'export @_none /none')
    .map((command): Step => [command, '', 1, NO_TABLE]),

  ...['sequencefile', 'hfile', 'jsonl'].flatMap(copyThrough),
  ['verify /sequencefile', /is intact: 3 file\(s\), \d+ bytes, 5 cell\(s\)\n$/],
  ['export @ /full --end-time 20 --parallel 3', /^@: 2 row\(s\), 2 cell\(s\), 0 marker\(s\), 3 f/],
  ['export @ /since --start-time 20 --raw', /^@: 3 row\(s\), 3 cell\(s\), 1 marker\(s\), 3 file/],
  ['export @ /x --start-time 9 --end-time 5', '', 2, /its end is before its start/],
  ['import /full --table @_none', '', 1, NO_TABLE],
  ['import /full --table @_copy --create --parallel 3', '@_copy: 2 put(s), 0 marker(s)\n'],
  ['scan @_copy --format value', 'one\n\\x00\\xFF\n'],
  ['import /since --table @_copy', '@_copy: 2 put(s), 1 marker(s)\n'],
  ['scan @_copy --raw --versions ALL', RAW],
  [
    'export @ /dated --end-time 1970-01-01T00:00:00.020Z',
    /^@: 2 row[^]*\nrange: from TIME to TIME/,
  ],
  ['export @ /x --start-time yesterday', '', 2, /is not a time/],

  ['create @_daily f KEEP_DELETED_CELLS=TRUE', 'Created table @_daily\n'],
  ['put @_daily a f:q monday', 'Put 1 cell of row a\n'],
  ['export @_daily /monday', /^@_daily: 1 row/],
  ['delete @_daily a', /^Deleted /],
  [
    'export @_daily /tuesday --since /monday',
    /^@_daily: 1 row\(s\), 1 cell\(s\), 1 marker[^]*\nrange: from TIME/,
  ],
  ['put @_daily b f:q wednesday', 'Put 1 cell of row b\n'],
  ['export @_daily /wednesday --since /tuesday', /^@_daily: 1 row\(s\), 1 cell\(s\), 0 marker/],
  ['import /monday /wednesday --table @_week --create', '', 2, /an export between them is missing/],
  ['import /monday /tuesday /wednesday --table @_week --create', '@_week: 2 put(s), 1 marker(s)\n'],
  ['scan @_week --format value', 'wednesday\n'],
  ['export @_daily /seconds --end-time 1800000000', '', 2, /is in seconds/],

  ['incr @ c g:n 5', '5\n'],
  ['append @ c g:s ab', 'ab\n'],
  ['append @ c g:s cd', 'abcd\n'],
  ['load @ /people.csv --family g', /\nLoaded 2 lines \(2 cells\) into @ in N s\n$/],
  ['get @ u2 --format value', 'Zoë\n'],
  [
    `shell -e "put '@', 's', 'f:q', 'v', 7" -e "get '@', 's'"`,
    /\n f:q timestamp=7, value=v\n1 row/,
  ],
  [`shell -e "count '@'" -e "list_regions '@'" -e status`, /^6 row\(s\)\n[^]* 3 rows\n[^]*tables/],
  [`shell -e "count 'hbase:meta', {ROWPREFIXFILTER => '@,'}"`, /^3 row\(s\)\n/],
  ['flush @', 'Flushed table @\n'],
  ['compact @ --major', /^Compacted table @/],
  ['stats', /^tables \d+\nregions \d+$/m],
  ['stats --regions', /^@ HEX \['m', 't'\)$/m],
  ['alter @ --delete g', 'Altered table @\n'],
  ['snapshot create @_s @', 'Created snapshot @_s of @\n'],
  ['snapshot list @.*', /^@_s: @ .*\(TIME\).*\n$/],
  ['snapshot clone @_s @_clone', 'Cloned snapshot @_s to @_clone\n'],
  ['snapshot create @_kept @', 'Created snapshot @_kept of @\n'],
  ['snapshot delete @_s', 'Deleted snapshot @_s\n'],
  ['count @_clone', '3 row(s)\n'],
  ['split @_copy p', 'Split @_copy\n'],
  ['truncate @_clone', 'Truncated table @_clone\n'],
  ['count @_clone', '0 row(s)\n'],
  ['drop @', '', 1, /^TableNotDisabledException/],
  ['disable @', 'Disabled table @\n'],
  ['count @', '', 1, /^TableNotEnabledException/],
  ['enable @', 'Enabled table @\n'],
  ['drop @_clone --force', 'Dropped table @_clone\n'],
  // Not the table's name: HBase 3.0.1 would delete that table's state with the namespace.
  ['namespace create @_space', 'Created namespace @_space\n'],
  ['namespace list', /^@_space$/m],
  ['namespace drop @_space', 'Dropped namespace @_space\n'],
  ['create @_purged f', 'Created table @_purged\n'],
  ['export @_purged /before', /^@_purged: 0 row/],
  ['delete @_purged a', /^Deleted /],
  ['flush @_purged', 'Flushed table @_purged\n'],
  ['compact @_purged --major', /^Compacted table @_purged/],
  ['export @_purged /after --since /before', '', 1, /^DoNotRetryIOException: .*may lack deletes/],
];

/** These need Cellar's engine. */
const ON_CELLAR: readonly Step[] = [
  ['stats --files', /^.*@/],
  ['normalize @_copy', /^\d regions split, \d merged\n$/],
  ['explain @ a', /@/],
  ['bulkload @ /hfile/default/@', /^Loaded 5 cell\(s\) in 3 file\(s\) into table @\n$/],
  ['changes --table @', /"row":"a"/],
  ['count @ --as-of 2100-01-01T00:00:00Z', '', 1, /^SnapshotInFuture/],
  ['vacuum @_copy', /^Vacuumed table @_copy: \d+ bytes[^]*^ region-boundary \('p'\)/m],
  ['vacuum @_none', '', 1, /^TableNotFoundException/],
];

/** On a server these also need its HTTP API. */
const WITH_HTTP: readonly Step[] = [
  ['tso', /^current_tso TSO$/m],
  ['tso --allocate 2', 'TSO … TSO\n'],
  ['txn list', '0 transactions\n'],
  ['txn show none', '', 1, /^TXN_NOT_FOUND/],
  ['config set binlog_ttl_seconds 77', 'binlog_ttl_seconds = 77\n'],
  ['config list', /^binlog_ttl_seconds 77 /m],
  ['check', /^oracle ok /m],
  ['backup create /backups', /^Created \S+: full, at TIME, all tables, /],
  ['restore /backups --tables @ --rename @=@_back', /^Restored @_back as of TSO/],
  ['fork /fork', /^Forked \d+ table/],
  ['snapshot export @_kept /snapshots', /^Exported snapshot @_kept of @ to \/snapshots: \d region/],
  ['diff @ --from now', /differen/],
  ['wal archive', /^needed above TSO by backup \S+ in \/backups$/m],
];

/** Returns what the command printed, with times, TSOs and region names masked. */
async function check(target: Reached, [command, output, status = 0, error]: Step): Promise<string> {
  const isOffline = command.startsWith('verify');
  const ran = await (isOffline ? target.cli.run(command.split(' ')) : target.run(command));
  const stdout = masked(ran.stdout).replace(/ +/g, ' ');
  const stderr = ran.stderr.replace(/^\w+ing .*\n/gm, '');
  expect.soft({ command, status: ran.status, stdout, stderr }).toEqual({
    command,
    status,
    stdout: typeof output === 'string' ? output : expect.stringMatching(output),
    stderr: error === undefined ? '' : expect.stringMatching(error),
  });
  return stdout;
}

const refused =
  (why: string) =>
  ([command]: Step): Step => [command, '', 1, new RegExp(`UnsupportedOperationException.*${why}`)];

/** These print figures of the process, such as its memory, requests, file sizes or paths. */
const OF_THE_PROCESS =
  /^(stats|shell .* status|explain|changes|tso$|check|backup|restore|fork|wal|snapshot export|vacuum)/;
/** On Apache HBase these show no TSO and no files, or show what the cluster adds. */
const OF_THE_ENGINE = /^(export|compact|snapshot list|namespace list|describe)/;

async function transcript({ start, lacks }: TargetCase): Promise<Map<Step, string>> {
  await using target = await start();
  await target.cli.writeFile('/people.csv', 'id,name\nu1,José\nu2,Zoë\n');
  const steps =
    lacks === 'engine'
      ? [...ON_CELLAR, ...WITH_HTTP].map(refused('not available on Apache HBase'))
      : [...ON_CELLAR, ...(lacks === 'http' ? WITH_HTTP.map(refused('HTTP API')) : WITH_HTTP)];
  const printed = new Map<Step, string>();
  for (const step of [...EVERYWHERE, ...steps]) printed.set(step, await check(target, step));
  return printed;
}

let folderTranscript: Promise<Map<Step, string>> | undefined;

test.for(TARGETS)('$name prints what a folder prints', { timeout: TIMEOUT_MS }, async (target) => {
  const onTheFolder = await (folderTranscript ??= transcript({ name: 'folder', start: onFolder }));
  for (const [step, stdout] of await transcript(target)) {
    const [command] = step;
    if (!onTheFolder.has(step) || OF_THE_PROCESS.test(command)) continue;
    if (target.lacks === 'engine' && OF_THE_ENGINE.test(command)) continue;
    expect.soft([command, stdout]).toEqual([command, onTheFolder.get(step)]);
  }
});

describe.runIf(HBASE_URL !== undefined)('exports of Apache HBase', { timeout: TIMEOUT_MS }, () => {
  test('under a writer each is a cut at its end time, and a chain of them is complete', async () => {
    await using target = await onHBase();
    await using db = await connect(HBASE_URL!);
    for (const table of ['@', '@_copy']) {
      await target.ok(`create ${table} SPLITS=3,6 f KEEP_DELETED_CELLS=TRUE`);
    }
    const writer = { isStopped: false };
    const writing = (async () => {
      for (let i = 0; !writer.isStopped; i++) {
        await db.table(target.prefix).put(`${i % 10}-${i}`, { 'f:q': `${i}` });
      }
    })();
    const cellsOf = (table: string, flags = '') => target.ok(`scan ${table} --json ${flags}`);
    let start = '0';
    for (const round of [0, 1, 2, 3]) {
      writer.isStopped = round === 3;
      if (writer.isStopped) await writing;
      const command = `export @ /${round} --raw --start-time ${start} --parallel 3 --json`;
      const { tso, startTime, endTime } = JSON.parse(await target.ok(command));
      expect([tso, startTime]).toEqual([null, start]);
      await target.ok(`import /${round} --table @_copy --parallel 3`);
      expect(await cellsOf('@_copy')).toBe(await cellsOf('@', `--time-range 0,${endTime}`));
      start = endTime;
    }
    expect(await cellsOf('@')).toContain('"0-0"');
    expect(await cellsOf('@_copy')).toBe(await cellsOf('@'));
  });

  test('cells of the future are reported, and a later end time takes them', async () => {
    await using target = await onHBase();
    await target.ok('create @ f');
    await target.ok('put @ r f:q v --ts 1700000000000000');
    expect(await target.ok('export @ /a')).toMatch(/^@: 0 row[^]*in the future are left out/);
    expect(await target.ok('export @ /b --end-time 9223372036854775807')).toMatch(/^@: 1 row/);
    for (const flag of ['--as-of -1s', '--skip-damaged']) {
      await check(target, refused('')([`export @ /c ${flag}`, '']));
    }
  });
});
