/** Deploys of a large, busy store over a slow link. Needs a build and micromamba. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { kill, scratchFolder } from '../../support/processes.ts';
import { BUCKET, useEndpoint } from './minio.ts';
import { startSeaweed } from './servers.ts';
import { startSlowLink } from './slow_link.ts';

const DEPLOYS = Number(process.env['CELLAR_KILLS'] ?? 20);
const LIBRARY = path.resolve('dist/bundle/library.cjs');
/** Of 20 kB each. */
const FIRST_ROWS = 15_000;
const GRACE_MS = 10_000;

/**
 * Prints its number of rows, and again after each put. It fills the store, and then adds 1 MB a
 * second. The short interval makes merges due within the test.
 */
const WRITER = `
const { randomBytes } = require('node:crypto');
const { setTimeout: sleep } = require('node:timers/promises');
const [library, dir] = process.argv.slice(1);
let isStopped = false;
process.on('SIGTERM', () => (isStopped = true));
const backup = { to: 's3://${BUCKET}/shop', restoreIfMissing: true, every: '2s' };
require(library).open(dir, { backup }).then(async (db) => {
  await db.admin.createTable({ name: 't', families: ['f'] }, { ifNotExists: true });
  let rows = await db.table('t').count();
  const put = () => db.table('t').put(String(rows++).padStart(8, '0'), { 'f:q': randomBytes(20_000) });
  if (rows === 0) {
    while (rows < ${FIRST_ROWS}) await Promise.all(Array.from({ length: 100 }, put));
    while (db.status().backup.lagMs > 0) await sleep(100);
  }
  console.log(String(rows));
  for (let dueMs = Date.now(); !isStopped; await sleep(Math.max(0, (dueMs += 20) - Date.now()))) {
    await put();
    console.log(String(rows));
  }
  await db.close();
});`;

function startContainer(dir: string) {
  const child = spawn(process.execPath, ['-e', WRITER, LIBRARY, dir], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => kill(child));
  let acked = 0;
  const lines = createInterface(child.stdout).on('line', (line) => (acked = Number(line)));
  const closed = once(child, 'close');
  return {
    found: Promise.race([once(lines, 'line').then(Number), closed.then(() => 'no start')]),
    stop: async () => {
      const startMs = Date.now();
      child.kill('SIGTERM');
      const timer = setTimeout(() => child.kill('SIGKILL'), GRACE_MS);
      const [status] = await closed;
      clearTimeout(timer);
      const stopMs = Date.now() - startMs;
      await rm(dir, { recursive: true });
      return { acked, status, stopMs };
    },
  };
}

test(`${DEPLOYS} deploys of 300 MB that takes 1 MB a second lose no row, without a sync`, async () => {
  const top = scratchFolder();
  const port = await startSeaweed(`${top}/seaweed`);
  useEndpoint(await startSlowLink(port, { roundTripMs: 30, bytesPerSecond: 20e6 }));
  let old = startContainer(`${top}/first`);
  expect(await old.found).toBe(FIRST_ROWS);
  for (let deploy = 0; deploy < DEPLOYS; deploy++) {
    const next = startContainer(`${top}/${deploy}`);
    await sleep(3000 + Math.random() * 10_000);
    const { acked, status, stopMs } = await old.stop();
    const found = await next.found;
    console.log(`deploy ${deploy}: ${found} of ${acked} rows, after a stop of ${stopMs} ms`);
    expect({ found, status }).toEqual({ found: acked, status: 0 });
    old = next;
  }
  await old.stop();
}, 2_400_000);
