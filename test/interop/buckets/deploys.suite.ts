/** Deploys of containers on real object stores. Needs a build, micromamba and Ceph. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { listBackups, realEnv, verifyBackups } from '../../../src/index.ts';
import { LeaseNote, handOver } from '../../../src/tools/backup/chain/lease_note.ts';
import { kill, scratchFolder } from '../../support/processes.ts';
import { BUCKET } from './minio.ts';
import { startCeph, startGarage, startSeaweed } from './servers.ts';

const TO = `s3://${BUCKET}/shop`;
const DEPLOYS = Number(process.env['CELLAR_KILLS'] ?? 25) * 2;
const root = scratchFolder(afterAll);

/** Prints its rows, and then each new one once that is restorable. */
const WRITER = `
const [library, dir, backup] = process.argv.slice(1);
let isStopped = false;
process.on('SIGTERM', () => (isStopped = true));
const { open } = require(library);
console.log('"loaded"');
open(dir, { backup: JSON.parse(backup) }).then(async (db) => {
  await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
  console.log(JSON.stringify((await db.table('t').scan().toArray()).map((row) => row.rowText)));
  for (let i = 0; ; i++) {
    const row = dir.slice(-6) + i;
    await db.table('t').put(row, { 'f:q': 'v' });
    if (isStopped) return db.close().then(() => console.log(JSON.stringify(row)));
    await db.backups.sync();
    console.log(JSON.stringify(row));
  }
});`;

function startContainer(backup: object = { lease: '2s' }) {
  const option = JSON.stringify({ to: TO, restoreIfMissing: true, ...backup });
  const library = path.resolve('dist/bundle/library.cjs');
  const child = spawn(process.execPath, ['-e', WRITER, library, mkdtempSync(`${root}/c`), option]);
  onTestFinished(() => kill(child));
  const seen = { isLoaded: false, found: null as string[] | null, acked: [] as string[], log: '' };
  child.stderr.on('data', (text) => (seen.log += text));
  createInterface(child.stdout).on('line', (line) => {
    if (!seen.isLoaded) seen.isLoaded = true;
    else if (seen.found === null) seen.found = JSON.parse(line);
    else seen.acked.push(JSON.parse(line));
  });
  const closed = once(child, 'close');
  const until = async (holds: () => boolean) => {
    while (!holds() && child.exitCode === null) await sleep(10);
    expect(holds(), seen.log).toBe(true);
  };
  const stop = async (signal: NodeJS.Signals) => (child.kill(signal), (await closed)[0]);
  return { seen, until, stop, serving: () => until(() => seen.acked.length > 0) };
}

test.each([
  ['SeaweedFS', startSeaweed],
  ['Ceph', startCeph],
])(
  '%s: overlapping deploys, half of them with kill -9, lose no acknowledged row',
  async (name, startServer) => {
    await startServer(`${root}/${name}`);
    const env = realEnv({ workersMax: 0 });
    // Of the writers that have read one state, only one may win.
    for (let round = 0; round < 20; round++) {
      const wins = await Promise.all(
        [...'abcd'].map((holder) =>
          new LeaseNote(`${TO}-race`).update(env, (state) =>
            state?.durationMs === round
              ? null
              : handOver(state, { holder, durationMs: round, isLocked: false }),
          ),
        ),
      );
      expect(wins.filter(Boolean)).toHaveLength(1);
    }
    const acked: string[] = [];
    let old = startContainer();
    await old.serving();
    for (let deploy = 0; deploy < DEPLOYS; deploy++) {
      const next = startContainer();
      await next.until(() => next.seen.isLoaded);
      await sleep(300 + Math.random() * 500);
      expect(next.seen.found).toBeNull();
      const status = await old.stop(deploy % 2 === 0 ? 'SIGKILL' : 'SIGTERM');
      expect(status, old.seen.log).toBe(deploy % 2 === 0 ? null : 0);
      acked.push(...old.seen.acked);
      await next.serving();
      const found = new Set(next.seen.found);
      expect(acked.filter((row) => !found.has(row))).toEqual([]);
      old = next;
    }
    await old.stop('SIGTERM');
    console.log(`${DEPLOYS} deploys, ${acked.length} acknowledged rows`);
    expect((await listBackups(env, TO)).backups.filter(({ kind }) => kind === 'full')).toHaveLength(
      1,
    );
    expect((await verifyBackups(env, TO, null)).faults).toEqual([]);
  },
);

test('Garage takes and restores backups, and has no lease', async () => {
  await startGarage(`${root}/garage`);
  const acked: string[] = [];
  for (let starts = 0; starts < 3; starts++) {
    const one = startContainer();
    await one.serving();
    expect(one.seen.found!.toSorted()).toEqual(acked.toSorted());
    expect(await one.stop('SIGTERM')).toBe(0);
    expect(one.seen.log).toContain('has no lease');
    acked.push(...one.seen.acked);
  }
  expect((await verifyBackups(realEnv({ workersMax: 0 }), TO, null)).faults).toEqual([]);
});
