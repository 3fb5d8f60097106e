/** Automatic backups in real processes: under kills, in a server, and in a shared folder. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { renameSync, rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  connect,
  open,
  openShared,
  realEnv,
  restoreBackup,
  verifyBackups,
} from '../../../src/index.ts';
import { PATIENT, kill, scratchFolder, start } from '../../support/processes.ts';

/** `npm run suite -- schedule` kills 50 times. */
const KILLS = Number(process.env['CELLAR_BACKUP_KILLS'] ?? 5);
const LIBRARY = new URL('../../../dist/bundle/library.js', import.meta.url).href;
const env = realEnv({ workersMax: 0 });

/** Starts a program in `top` that has opened `db`. `keep` is short, so that kills meet every job. */
function program(top: string, body: string) {
  const text = `
    import { open } from '${LIBRARY}';
    const backup = { to: 'backups', every: '1s', keep: '10s' };
    const db = await open('data', { backup, memstoreBytes: 4 << 20, logSegmentBytes: 1 << 20 });
    if (db.status().tables === 0) await db.admin.createTable({ name: 't', families: ['f'] });
    ${body}`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', text], {
    cwd: top,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => kill(child));
  return child;
}

async function restoredRows(top: string) {
  await restoreBackup(env, `${top}/backups`, `${top}/restored`);
  await using db = await open(`${top}/restored`, { env });
  const rows = new Set<string>();
  for await (const { row } of db.table('t').scan()) rows.add(Buffer.from(row).toString());
  return rows;
}

test(`after ${KILLS} kills a restore has every commit up to the reported point`, async () => {
  const top = scratchFolder();
  const commits = new Map<string, bigint>();
  const warnings = new Set<string>();
  let reported = 0n;
  for (let round = 0; round < KILLS; round++) {
    const child = program(
      top,
      `const print = (...fields) => console.log(JSON.stringify(fields));
      setInterval(() => {
        const { restorableTso, warnings } = db.status().backup;
        print(null, String(restorableTso ?? 0), warnings);
      }, 10);
      let count = 0;
      const put = async (row) => print(row, String(await db.table('t').put(row, { 'f:q': row })));
      for (;;) await Promise.all(Array.from({ length: 8 }, () => put('${round}-' + count++)));`,
    );
    const lines = createInterface(child.stdout).on('line', (line) => {
      // The kill may cut the last line.
      if (!/["\]]\]$/.test(line)) return;
      const [row, tso, found = []] = JSON.parse(line);
      if (row === null) reported = BigInt(tso);
      else commits.set(row, BigInt(tso));
      for (const warning of found) warnings.add(warning);
    });
    const closed = once(lines, 'close');
    await once(lines, 'line');
    if (round === KILLS - 1) {
      const hasOwn = () => reported > (commits.get(`${round}-0`) ?? reported);
      await expect.poll(hasOwn, PATIENT).toBe(true);
    }
    // A backup begins at each whole second, so most kills come during one.
    await sleep((round % 3) * 1000 + Math.random() * 150);
    expect(child.exitCode).toBeNull();
    await kill(child);
    await closed;
  }
  rmSync(`${top}/data`, { recursive: true });
  const rows = await restoredRows(top);
  expect([...commits].filter(([row, tso]) => tso <= reported && !rows.has(row))).toEqual([]);
  expect([...warnings]).toEqual([]);
  expect((await verifyBackups(env, `${top}/backups`, null)).faults).toEqual([]);
}, 900_000);

test('the schedule keeps no process alive', async () => {
  expect(await once(program(scratchFolder(), ''), 'exit')).toEqual([0, null]);
}, 60_000);

test.each([
  { what: 'a close lifts the rate limit of a check', closeTimeout: 30_000, ends: true },
  { what: 'a program outlives a close that gives up a check', closeTimeout: 0, ends: false },
])(
  '$what',
  async ({ closeTimeout, ends }) => {
    const child = program(
      scratchFolder(),
      `await db.table('t').put('a', { 'f:q': new Uint8Array(1 << 20) });
      await db.close();
      const env = (await import('${LIBRARY}')).realEnv();
      // A check is due a day later, and its rate limit never ends on a clock that stands still.
      const clock = { nowMs: () => Date.now() + 86_400_000, monotonicMs: () => 0 };
      const { promise: asleep, resolve: onSleep } = Promise.withResolvers();
      const timers = Object.create(env.timers);
      let sleeps = 0;
      timers.after = (ms, ...rest) => {
        if (ms > 1 && ms <= 100 && ++sleeps === 10) onSleep();
        return env.timers.after(ms, ...rest);
      };
      const later = await open('data', {
        env: { ...env, clock, timers },
        backup: { to: 'backups', closeTimeout: ${closeTimeout} },
      });
      const alive = setInterval(() => undefined, 1000);
      await asleep;
      clearInterval(alive);
      await later.close();
      const hasEnded = later.status().backup.checkedMs > Date.now();
      if (hasEnded !== ${ends}) throw new Error('the check has ended: ' + hasEnded);`,
    );
    expect(await once(child, 'exit')).toEqual([0, null]);
  },
  60_000,
);

test('a server reports its backups, serves without them, and takes one when it stops', async () => {
  const top = scratchFolder();
  const to = `${top}/backups`;
  const server = start(
    'serve',
    `${top}/data`,
    '--port',
    '0',
    '--json',
    '--backup',
    to,
    '--backup-every',
    '200ms',
  );
  const { http, rpc } = await server.json();
  const get = (route: string) => fetch(`${http}${route}`);
  const json = async (route: string) => JSON.parse(await (await get(route)).text());
  await using db = await connect(`hbase+rpc://${rpc}`);
  await db.admin.createTable({ name: 't', families: ['f'] });
  await expect.poll(async () => (await db.status()).backup!.lagMs, PATIENT).toBe(0);
  const { restorableTso, restorableUntilMs } = (await db.status()).backup!;
  expect(await json('/health')).toMatchObject({
    status: 'ok',
    backup: { to, restorableTso: `${restorableTso}`, restorableUntilMs },
  });
  expect((await json('/api/status')).backup.restorable_until_ms).toBe(restorableUntilMs);

  renameSync(to, `${top}/disk`);
  await db.table('t').put('a', { 'f:q': 'a' });
  await expect.poll(async () => (await json('/health')).reason, PATIENT).toContain('mount its');
  expect((await get('/health')).status).toBe(200);
  const metrics = await (await get('/metrics')).text();
  expect(metrics).toContain(
    `cellar_backup_restorable_until_seconds ${restorableUntilMs! / 1000}\n`,
  );
  expect(metrics).toMatch(/^cellar_backup_warnings [1-9]/m);

  renameSync(`${top}/disk`, to);
  server.child.kill('SIGTERM');
  expect(await once(server.child, 'exit')).toEqual([0, null]);
  expect([...(await restoredRows(top))]).toEqual(['a']);
}, 300_000);

test('SIGTERM stops a server that waits for the lease', async () => {
  const top = scratchFolder();
  const to = `${top}/backups`;
  await using holder = await open(`${top}/old`, { env, backup: { to, restoreIfMissing: true } });
  const flags = ['--port', '0', '--backup', to, '--restore-if-missing'];
  const { child } = start('serve', `${top}/new`, ...flags);
  expect(String(await once(child.stderr, 'data'))).toContain('waiting for the store');
  child.kill('SIGTERM');
  expect(await once(child, 'exit')).toEqual([0, null]);
  await holder.admin.createTable({ name: 't', families: ['f'] });
  await holder.backups.sync();
}, 60_000);

test('the backups of a shared folder go on in whichever process takes it over', async () => {
  const top = scratchFolder();
  const [data, to] = [`${top}/data`, `${top}/backups`];
  const first = await openShared(data, { backup: { to } });
  const second = await openShared(data);
  await expect(openShared(data, { backup: { to: `${top}/other` } })).rejects.toThrow(
    `its holder takes them to ${to}`,
  );
  await second.admin.createTable({ name: 't', families: ['f'] });
  await first.close();
  await second.table('t').put('a', { 'f:q': 'a' });
  const server = start('serve', data, '--port', '0', '--json');
  await server.json();
  expect((await second.status()).backup).toMatchObject({ to });
  await kill(server.child);
  await second.table('t').put('b', { 'f:q': 'b' });
  await second.close();
  expect([...(await restoredRows(top))]).toEqual(['a', 'b']);

  await using later = await openShared(data);
  expect((await later.status()).backup).toBeUndefined();
  await expect(openShared(data, { backup: { to: `${data}/in` } })).rejects.toThrow('outside it');
  await using asking = await openShared(data, { backup: { to, every: 100 } });
  await asking.table('t').put('c', { 'f:q': 'c' });
  await expect.poll(async () => (await later.status()).backup!.lagMs, PATIENT).toBe(0);
  rmSync(`${top}/restored`, { recursive: true });
  expect([...(await restoredRows(top))]).toEqual(['a', 'b', 'c']);
}, 300_000);

test("a shared folder's own restore may take longer than timeoutMs", async () => {
  const top = scratchFolder();
  const backup = { to: `${top}/backups`, restoreIfMissing: true };
  await using first = await open(`${top}/first`, { env });
  await first.admin.createTable({ name: 't', families: ['f'] });
  await first.backups.create(backup.to);
  const info = vi.fn().mockImplementationOnce(() => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100);
  });
  const logger = { debug: vi.fn(), info, warn: vi.fn(), error: vi.fn() };
  await using db = await openShared(`${top}/data`, { backup, logger, timeoutMs: 1000 });
  expect(info.mock.calls[0]![1]).toBe('restoring the missing store');
  expect((await db.status()).tables).toBe(1);
});

test('the processes of a shared folder keep one lease, and any of them can wait for a backup', async () => {
  const top = scratchFolder();
  const backup = { to: `${top}/backups`, restoreIfMissing: true };
  const first = await openShared(`${top}/data`, { backup });
  const second = await openShared(`${top}/data`, { backup });
  await second.admin.createTable({ name: 't', families: ['f'] });
  await second.backups.sync();
  expect((await second.status()).backup!.lagMs).toBe(0);
  const starting = open(`${top}/next`, { env, backup });
  await first.close();
  await second.table('t').put('a', { 'f:q': 'a' });
  await second.backups.sync();
  await second.table('t').put('b', { 'f:q': 'b' });
  await second.close();
  await using next = await starting;
  expect(await next.table('t').count()).toBe(2);
});
