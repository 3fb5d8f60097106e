/** Clients, servers and holders of earlier releases, built from git, work with those of this tree. */
import { execSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { builtModule } from '../../release/built_module.mjs';
import { COMMITS } from '../../release/fixture.ts';
import { launch, whenHeldBy } from '../../support/beside.ts';
import { EAGER } from '../../support/local_reads.ts';
import { scratchFolder } from '../../support/processes.ts';
import { SELECTIONS, newClock, randomRounds, syncMarkOf } from '../../support/random_exports.ts';

const ROOT = path.resolve(import.meta.dirname, '../../..');
/** 0.1.0 has no client, and 0.1.0-2 has no shared folders. */
const RELEASES = Object.keys(COMMITS).slice(1);
const ONE = { 'f:n': 1n };
const require = createRequire(import.meta.url);
const home = mkdtempSync(path.join(tmpdir(), 'cellar-releases-'));
const builds = { current: require(path.join(ROOT, 'dist/bundle/library.cjs')) };

beforeAll(() => {
  symlinkSync(path.join(ROOT, 'node_modules'), path.join(home, 'node_modules'));
  for (const release of RELEASES) {
    const files = 'src data package.json tsconfig.json';
    execSync(
      `git archive --prefix=${release}/ ${COMMITS[release]} ${files} | tar -x -C '${home}'`,
      {
        cwd: ROOT,
      },
    );
    execSync(`node_modules/.bin/tsc --noCheck -p ${release}`, { cwd: home });
    builds[release] = require(path.join(home, release, 'dist/index.js'));
  }
});
afterAll(() => rmSync(home, { recursive: true }));

const closing = (resource) => (onTestFinished(() => resource.close()), resource);

/** Makes every kind of call, and returns what it has seen. */
async function exercise(db) {
  await db.admin.createTable({
    name: 't',
    families: [{ name: 'f', VERSIONS: 3 }, 'g'],
    SPLITS: ['m'],
  });
  class Spec {
    name = 'u';
    families = ['f'];
    get title() {
      return this.name;
    }
  }
  await db.admin.createTable(new Spec());
  const table = db.table('t');
  const seen = [];
  const onHidden = ({ marker }) => seen.push(marker.type);
  const binary = { family: 'g', qualifier: Buffer.of(255), value: 'x', ttl: 60_000 };
  await table.put('a', [binary, { family: 'f', qualifier: 'q', value: 'old', ts: 5 }]);
  await table.put('a', { 'f:q': 'new' }, { ts: 6, nonce: { group: -1n, nonce: 2n } });
  await table.delete('b', { families: ['f'] });
  await table.put('b', ONE, { ts: 1, onHidden });
  await table.mutateRows([
    { put: 'c', values: ONE },
    { delete: 'a', spec: { versions: ['f:q'], ts: 6 } },
  ]);
  await table.mutateRow('c', [{ increment: 'c', amounts: { 'f:n': 2n ** 60n } }]);
  await table.checkAndMutate(
    'a',
    { filter: "PrefixFilter('a')" },
    { append: 'a', values: { 'g:q': '!' } },
  );
  const outcomes = await table.batch([
    {
      checkAndMutate: 'z',
      condition: { column: 'f:n', value: null },
      action: { put: 'z', values: ONE },
    },
    { put: 'y', values: { 'absent:q': '' } },
    { get: 'z', options: { columns: ['f:n', 'g'] } },
  ]);
  seen.push(...outcomes.map(({ error, result }) => error?.code ?? result?.toJSON()));
  const work = async (tx) => {
    tx.put('d', { 'f:q': 'own' });
    const holds = await tx.check('d', { column: 'f:q', value: 'own' });
    const sums = await tx.increment('e', ONE);
    tx.put('e', { 'g:q': `${holds} ${sums['f:n']} ${(await tx.scan({ stop: 'e' })).length}` });
  };
  await Promise.all([
    table.transact('a', work),
    db.transact((tx) => work(tx.table('t')), { label: 'x' }),
  ]);
  // A later transaction of a connection may send its begin and the reads of a tick as one call.
  const later = await db.transact(async (tx) => {
    const own = tx.table('t');
    own.put('g', ONE);
    const reads = ['f:n', 'absent:q', 'g'].map((column) => own.get('e', { columns: [column] }));
    return Promise.allSettled([...reads, own.get('g')]);
  });
  seen.push(
    later.attempts,
    later.value.map(({ value, reason }) => reason?.code ?? value.toJSON()),
  );
  const rows = await table.scan({ reversed: true, start: 'z', maxResultSizeBytes: 1 }).toArray();
  rows.push(...(await table.getMany(['a', 'b'], { timeRange: { max: 7 }, versions: 3 })));
  return [...seen, await table.count({ prefix: 'a' }), ...rows.map((row) => row?.toJSON())];
}

const embedded = async () => exercise(closing(await builds.current.open()));
const bothWays = (release) => [
  ['current', release],
  [release, 'current'],
];

test.each(RELEASES.flatMap(bothWays))('a client of %s on a server of %s', async (client, host) => {
  const connection = closing(await builds[host].open());
  const server = closing(await builds[host].startServer({ connection, port: 0 }));
  const db = closing(await builds[client].connect(`hbase+rpc://${server.addresses.rpc}`));
  expect(db.kind).toBe('cellar');
  expect(await exercise(db)).toEqual(await embedded());
});

test.each(RELEASES.slice(1).flatMap(bothWays))(
  'a caller of %s follows a holder of %s',
  async (caller, host) => {
    const folder = scratchFolder();
    const holder = closing(await builds[host].openShared(folder));
    const db = closing(await builds[caller].openShared(folder, { durability: 'FSYNC_WAL' }));
    expect(await exercise(db)).toEqual(await embedded());
    // One side of this release is enough to keep the order of a transaction.
    await db.transact(async (tx) => {
      void tx.table('t').increment('n', ONE);
      tx.table('t').put('n', { 'f:n': 10n });
      void tx.table('t').increment('n', ONE);
    });
    await holder.close();
    // 0.2.0 cannot take over a WAL of a newer version, and leaves it as it is.
    const isTooOld = caller === '0.2.0';
    if (isTooOld) await expect(db.table('t').get('n')).rejects.toThrow('log version 2');
    const next = isTooOld ? closing(await builds.current.openShared(folder)) : db;
    expect([(await next.table('t').get('n')).int64('f:n'), next.isHolder]).toEqual([11n, true]);
  },
);

test.each(RELEASES)('a transaction finds its server replaced by one of %s', async (release) => {
  const start = async (host, port) => {
    const connection = closing(await builds[host].open());
    await connection.admin.createTable({ name: 't', families: ['f'] });
    return closing(await builds[host].startServer({ connection, port }));
  };
  const first = await start('current', 0);
  const { rpc } = first.addresses;
  const db = closing(await builds.current.connect(`hbase+rpc://${rpc}`));
  const work = async (tx) => {
    const table = tx.table('t');
    const [a, b] = await Promise.all([
      table.get('a', { columns: ['f:n'] }),
      table.increment('b', ONE),
    ]);
    table.put('a', { 'f:n': (a?.int64('f:n') ?? 0n) + b['f:n'] });
  };
  await db.transact(work);
  await first.close();
  await start(release, Number(rpc.split(':').at(-1)));
  for (let i = 0; i < 2; i++) await db.transact(work);
  expect((await db.table('t').get('a')).int64('f:n')).toBe(3n);
});

test("0.5.0 declares no table with expiry: 'record', and keeps no index of one", async () => {
  const [old, current, folder] = [builds['0.5.0'], builds.current, scratchFolder()];
  const declare = ({ codecs, declareTable }, db, more = {}) =>
    declareTable(db, { name: 't', fields: { user: codecs.text }, ...more });
  const indexed = { indexes: { byUser: { on: ['user'] } } };
  const holder = closing(await old.openShared(folder));
  const db = closing(await current.openShared(folder));
  await (await declare(current, db, { expiry: 'record' })).put('a', { user: 'ada' });
  await expect(declare(old, holder)).rejects.toThrow('a later release');
  await expect(declare(current, db, indexed)).rejects.toThrow('Upgrade that first');
  await holder.close();
  expect(await (await declare(current, db, indexed)).index('byUser').count()).toBe(1);
  await db.close();
  await expect(old.open(folder)).rejects.toMatchObject({ code: 'NewerVersionException' });
});

test.each(['0.7.0', '0.8.0'])('local reads follow the folder to %s and back', async (release) => {
  const folder = scratchFolder();
  const first = closing(await builds.current.openShared(folder));
  const db = closing(await builds.current.openShared(folder, EAGER));
  expect(await exercise(db)).toEqual(await embedded());
  /** Returns how many of twenty reads were local. Each must see the holder's last put. */
  const follow = async (holder) => {
    const before = db.localReadCount;
    for (let n = 0n; n < 20n; n++) {
      // Table t has a ttl, and so no local reads under a test runner.
      await holder.table('u').put('n', { 'f:n': n });
      expect((await db.table('u').get('n')).int64('f:n')).toBe(n);
    }
    return db.localReadCount - before;
  };
  /** An idle caller leaves the folder to one that has a call waiting. */
  const succeed = async (holder, build) => {
    const next = closing(await build.openShared(folder));
    await holder.close();
    await next.tso();
    expect(next.isHolder).toBe(true);
    return next;
  };
  expect(await follow(first)).toBe(20);
  const old = await succeed(first, builds[release]);
  expect(await follow(old)).toBe(0);
  expect(await follow(await succeed(old, builds.current))).toBeGreaterThan(17);
});

test('a write is refused by a holder that would weaken its durability', async () => {
  const folder = scratchFolder();
  const holder = closing(await builds['0.2.0'].openShared(folder, { durability: 'SKIP_WAL' }));
  const db = closing(await builds.current.openShared(folder, { durability: 'SYNC_WAL' }));
  await db.admin.createTable({ name: 't', families: ['f'] });
  const table = db.table('t');
  await expect(table.put('a', ONE)).rejects.toThrow('applies SKIP_WAL');
  await expect(table.transact('a', async (tx) => tx.put('a', ONE))).rejects.toThrow(
    'applies SKIP_WAL',
  );
  await table.put('b', ONE, { durability: 'SYNC_WAL' });
  await holder.close();
  await table.put('c', ONE);
  expect((await table.scan().toArray()).map(({ rowText }) => rowText)).toEqual(['b', 'c']);
});

test.each(RELEASES.slice(0, 2))(
  'a server of %s refuses replace, and serves deleteRange',
  async (host) => {
    const connection = closing(await builds[host].open());
    const server = closing(await builds[host].startServer({ connection, port: 0 }));
    const db = closing(await builds.current.connect(`hbase+rpc://${server.addresses.rpc}`));
    await db.admin.createTable({ name: 't', families: ['f'] });
    const table = db.table('t');
    const error = { code: 'UnsupportedOperationException' };
    await expect(table.replace('a', ONE)).rejects.toMatchObject(error);
    await expect(table.transact('a', async (tx) => tx.replace('a', ONE))).rejects.toMatchObject(
      error,
    );
    const outcomes = await table.batch([
      { replace: 'a', values: ONE },
      { put: 'b', values: ONE },
    ]);
    expect(outcomes).toMatchObject([{ error }, { ok: true }]);
    expect([await table.deleteRange({ all: true }), await table.count()]).toEqual([1, 0]);
  },
);

const WITHOUT_CONDITIONS = RELEASES.slice(0, RELEASES.indexOf('0.7.0'));

test.each(WITHOUT_CONDITIONS)(
  'a server of %s refuses what its mutateRows cannot do',
  async (host) => {
    const db = closing(await builds.current.connect((await serve(host)).url));
    await db.admin.createTable({ name: 't', families: ['f'] });
    const table = db.table('t');
    const error = { code: 'UnsupportedOperationException' };
    const conditions = [{ row: 'a', column: 'f:n', value: 1n }];
    await expect(
      table.mutateRows([{ put: 'a', values: ONE }], { conditions }),
    ).rejects.toMatchObject(error);
    await expect(table.mutateRows([{ increment: 'a', amounts: ONE }])).rejects.toMatchObject(error);
    expect(await table.count()).toBe(0);
  },
);

const users = ({ codecs }, index: string, more = {}) => ({
  name: 'users',
  fields: { email: codecs.text },
  indexes: { [index]: { on: ['email'], unique: true } },
  ...more,
});

async function serve(release: string) {
  const connection = closing(await builds[release].open());
  const server = closing(await builds[release].startServer({ connection, port: 0 }));
  return { connection, url: `hbase+rpc://${server.addresses.rpc}` };
}

/** Returns a module that the package of a release does not export. */
const internal = (release: string, folder: string) =>
  require(
    builtModule(release === 'current' ? ROOT : path.join(home, release), `${folder}/index.js`),
  );

test.each([
  ['0.5.0', 'untyped', []],
  ['0.5.0', 'typed', []],
  ['0.5.0', 'indexed', ['pushed unbuilt']],
  ['current', 'untyped', []],
  ['current', 'typed', []],
  ['current', 'indexed', ['pushed ready']],
])(
  'push --replace of %s replaces the indexes by those of its %s table',
  async (release, kind, want) => {
    const [{ current }, pusher] = [builds, internal(release, '.')];
    const { connection: target, url } = await serve('current');
    await (await current.declareTable(target, users(current, 'own'))).put('old', { email: 'x' });
    const source = closing(await pusher.open(scratchFolder()));
    if (kind === 'untyped') await source.admin.createTable({ name: 'users', families: ['d'] });
    else
      await pusher.declareTable(
        source,
        users(pusher, 'pushed', kind === 'typed' && { indexes: {} }),
      );
    await source.table('users').put('a', { 'd:email': 'x' });
    await source.table('users').put('b', { 'd:email': kind === 'indexed' ? 'y' : 'x' });
    const report = await internal(release, 'tools/migration').pushStore(source, url, {
      replace: true,
    });
    expect(report.isCutOver).toBe(true);
    const saved = internal('current', 'base/model').readIndexes(
      await target.admin.describeTable('users'),
    );
    expect(saved.map(({ name, state }) => `${name} ${state}`)).toEqual(want);
    const rows = await target.table('users').scan().toArray();
    expect(rows.map(({ rowText }) => rowText)).toEqual(['a', 'b']);
  },
);

test.each(RELEASES)("the client of %s gets the families that HBase's do not", async (release) => {
  const { connection, url } = await serve('current');
  await builds.current.declareTable(connection, users(builds.current, 'one'));
  const db = closing(await builds[release].connect(url, { native: true }));
  expect((await db.admin.describeTable('users')).families).toHaveLength(2);
});

test.each(bothWays('0.5.0'))(
  '%s changes the ttl of an indexed table on %s',
  async (client, host) => {
    const library = builds[client];
    const db = closing(await library.connect((await serve(host)).url));
    await (await library.declareTable(db, users(library, 'one'))).put('a', { email: 'x' });
    for (const ttl of [3_600_000, 7_200_000, Infinity]) {
      const table = await library.declareTable(db, users(library, 'one', { ttl }));
      await expect(table.put('b', { email: 'x' })).rejects.toThrow("as record 'a'");
    }
  },
);

test('0.5.0 opens a table whose ttl was raised only without its index', async () => {
  const [old, current, folder] = [builds['0.5.0'], builds.current, scratchFolder()];
  const declare = (db, ttl) => current.declareTable(db, users(current, 'one', { ttl }));
  const first = closing(await current.open(folder));
  await declare(first, 1000);
  await (await declare(first, Infinity)).put('a', { email: 'x' });
  await first.close();
  await expect(old.open(folder)).rejects.toMatchObject({ code: 'NewerVersionException' });
  const second = closing(await current.open(folder));
  await (await declare(second, Infinity)).dropIndex('one');
  await second.admin.vacuum('users');
  await second.close();
  const table = await old.declareTable(closing(await old.open(folder)), users(old, 'one'));
  expect(await table.index('one').count()).toBe(1);
});

test('a server of 0.4.0 is not given an index', async () => {
  const { current } = builds;
  const db = closing(await current.connect((await serve('0.4.0')).url));
  await expect(current.declareTable(db, users(current, 'one'))).rejects.toThrow('earlier release');
});

describe('exports of random tables', () => {
  const OPTIONS = [
    ...SELECTIONS,
    { compress: 'gz' },
    { columns: ['f:a', 'f:ab'] },
    { raw: true, startTime: 128, prefix: '1' },
    { filter: "SingleColumnValueFilter('f', 'a', >, 'binary:@')" },
    { incremental: 'or-full' },
  ];

  /** Returns the hash of a SequenceFile whose sync marks are zeroed. */
  function hashWithoutSync(file: Buffer): string {
    const sync = Buffer.from(syncMarkOf(file));
    for (let at = file.indexOf(sync); at >= 0; at = file.indexOf(sync, at + sync.length))
      file.fill(0, at, at + sync.length);
    return createHash('sha256').update(file).digest('hex');
  }

  /** Runs the seed's history. Returns the counts and files of each export after each round. */
  async function exportsOf(library, seed: number) {
    const [folder, clock] = [scratchFolder(), newClock()];
    const env = { ...library.realEnv(), clock };
    // Without a logger, Node would print the warnings of the increments.
    const logger = { debug() {}, info() {}, warn() {}, error() {} };
    const options = { env, logger, autoCompact: false, durability: 'ASYNC_WAL' };
    await using db = await library.open(`${folder}/db`, options);
    const seen = [];
    for await (const names of randomRounds(library, db, clock, seed)) {
      for (const given of OPTIONS) {
        const isNightly = 'incremental' in given;
        const out = `${folder}/${isNightly ? 'nightly' : seen.length}`;
        const { tables, dir = out } = await db.backups.export(
          'columns' in given || 'filter' in given ? ['t'] : names,
          out,
          given,
        );
        for (const { name, rows, cells, puts, isIncremental, files } of tables) {
          const hashes = files.map((one) => hashWithoutSync(readFileSync(`${dir}/${one.path}`)));
          seen.push({ given, name, rows, cells, puts, isIncremental, hashes });
        }
      }
    }
    return seen;
  }

  test.each(Array.from({ length: 12 }, (_, i) => i + 1))(
    'of seed %i have the bytes of 0.8.0',
    async (seed) => {
      const found = await exportsOf(builds.current, seed);
      expect(found).toEqual(await exportsOf(builds['0.8.0'], seed));
      expect(found.some(({ isIncremental, cells }) => isIncremental && cells > 0)).toBe(true);
    },
  );
});

describe('commands of a release and of this tree', () => {
  const cellar = (release: string, cwd: string, line: string) => {
    const root = release === 'current' ? ROOT : path.join(home, release);
    return launch([`${root}/dist/cli/main.js`, ...line.split(' '), '--data', 'db'], { cwd });
  };
  async function hold(release: string, how: string) {
    const cwd = scratchFolder();
    const db = closing(await builds[release][how](`${cwd}/db`));
    await db.admin.createTable({ name: 't', families: ['f'] });
    return { cwd, db, tso: await db.table('t').put('a', { 'f:a': randomBytes(100_000) }) };
  }
  const refusal = /^FolderLockedException: \S+ is in use by process \d+ since/;

  test.each(bothWays('0.7.0'))('of %s are refused beside an open of %s', async (own, host) => {
    const { cwd } = await hold(host, 'open');
    // This makes a program of this tree listen.
    await cellar('current', cwd, 'list').ended;
    for (const line of ['count t', 'export t out', 'backup create b'])
      expect((await cellar(own, cwd, line).ended).stderr).toMatch(refusal);
    const sharing = builds[own].openShared(`${cwd}/db`, { timeoutMs: 500 });
    await expect(sharing).rejects.toThrow('is in use by process');
  });

  test.each([
    ...['0.7.0', '0.8.0'].flatMap(bothWays).map((pair) => [...pair, 'openShared']),
    ...bothWays('0.8.0').map((pair) => [...pair, 'open']),
  ])('of %s copy beside a program of %s that uses %s', async (own, host, how) => {
    const { cwd, db, tso } = await hold(host, how);
    await db.admin.snapshot('s', ['t']);
    await db.admin.createTable({ name: 'later', families: ['f'] });
    for (const [line, text] of Object.entries({
      'export --all one': 'Exported 2 table(s)',
      'export --all two --since one': 't: 0 row(s)',
      [`export --all past --as-of ${tso}`]: 'Exported 1 table(s)',
      'export t whole --skip-damaged': 't: 1 row(s)',
      'backup create b': 'Created',
      'backup create b --incremental --parallel 8': 'incremental',
      'fork forked': 'Forked 2 table(s)',
      'snapshot export s snapshots': 'Exported snapshot s',
      'scan t': '1 row(s)',
    })) {
      const stdout = expect.stringContaining(text);
      expect(await cellar(own, cwd, line).ended).toEqual({ status: 0, stdout, stderr: '' });
    }
  });

  test.each(bothWays('0.7.0'))('a backup of %s refuses an open of %s', async (own, other) => {
    const { cwd, db } = await hold('current', 'open');
    await db.close();
    const { child } = cellar(own, cwd, 'backup create b --bandwidth 1K');
    await whenHeldBy(`${cwd}/db`, child.pid);
    await expect(builds[other].open(`${cwd}/db`)).rejects.toThrow(`process ${child.pid}`);
  });

  /** Returns a command that holds the folder of a stopped program. */
  async function holdBy(release: string, line: string) {
    const { cwd, db } = await hold('current', 'open');
    await db.close();
    const command = cellar(release, cwd, line);
    await whenHeldBy(`${cwd}/db`, command.child.pid);
    return { cwd, ...command };
  }

  test.each(bothWays('0.8.0'))('a backup of %s gives way to an open of %s', async (own, other) => {
    const { cwd, ended } = await holdBy(own, 'backup create b --bandwidth 100K');
    closing(await builds[other].open(`${cwd}/db`));
    expect(await ended).toMatchObject({ status: 0, stderr: '' });
  });

  test.each([...bothWays('0.7.0'), ['current', '0.8.0']])(
    'a backup of %s refuses a put of %s',
    async (own, other) => {
      const { cwd, child } = await holdBy(own, 'backup create b --bandwidth 1K');
      expect((await cellar(other, cwd, 'put t b f:a 1').ended).stderr).toMatch(refusal);
      expect(child.exitCode).toBe(null);
    },
  );

  test('a backup of 0.8.0 gives way to a put of this tree, and then ends or is refused', async () => {
    const { cwd, ended } = await holdBy('0.8.0', 'backup create b --bandwidth 100K');
    expect(await cellar('current', cwd, 'put t b f:a 1').ended).toMatchObject({ status: 0 });
    const { stdout, stderr } = await ended;
    expect(stdout + stderr).toMatch(RegExp(`^Created|${refusal.source}`));
  });

  test('a follower of this tree ends for an open of 0.8.0', async () => {
    const { cwd, ended } = await holdBy('current', 'changes --follow');
    closing(await builds['0.8.0'].open(`${cwd}/db`));
    expect((await ended).status).toBe(1);
  });

  test.each([
    ['current', '0.7.0'],
    ['0.7.0', 'current'],
    ['0.8.0', 'current'],
  ])('a follower of %s refuses an open of %s', async (own, other) => {
    const { cwd, child } = await holdBy(own, 'changes --follow');
    await expect(builds[other].open(`${cwd}/db`)).rejects.toThrow(`process ${child.pid}`);
  });
});
