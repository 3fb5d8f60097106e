/**
 * Works on a shared folder until its input ends. Arguments: the folder and a name. Each lane counts
 * its own writes in the store, so one that is lost or repeated fails the worker at once. Every
 * acknowledged write is printed as `lane count`, followed by the worker's number of local reads.
 */
import assert from 'node:assert/strict';
import { writeSync } from 'node:fs';
import { openShared } from '../../../dist/bundle/library.js';

const [folder, name] = process.argv.slice(2);
const ACCOUNTS = 20;
const db = await openShared(folder, { localReads: Number(name.slice(1)) % 4 === 0 || 'eager' });
const [counter, accounts] = [db.table('counter'), db.table('accounts')];
const anyAccount = () => `a${Math.floor(Math.random() * ACCOUNTS)}`;
let isStopped = false;
process.stdin.on('end', () => (isStopped = true)).resume();

async function increment(lane, count) {
  const { result } = await counter.increment('n', { 'f:total': 1, [`f:${lane}`]: 1 });
  assert.equal(result.int64(`f:${lane}`), count);
}

async function swap(lane, count) {
  const condition = { column: 'f:n', value: count === 1n ? null : count - 1n };
  const put = { put: lane, values: { 'f:n': count } };
  assert.equal((await counter.checkAndMutate(lane, condition, put)).processed, true);
  assert.equal((await counter.get(lane)).int64('f:n'), count);
}

async function transfer(lane, count) {
  const work = async (tx) => {
    await tx.table('accounts').increment(anyAccount(), { 'f:n': -7 });
    await tx.table('accounts').increment(anyAccount(), { 'f:n': 7 });
    return (await tx.table('counter').increment(lane, { 'f:n': 1 }))['f:n'];
  };
  assert.equal((await db.transact(work, { attemptsMax: 1000 })).value, count);
}

async function audit(_, count) {
  const rows = await accounts.scan(count % 2n ? { maxResultSizeBytes: 100 } : {}).toArray();
  assert.equal(rows.length, ACCOUNTS);
  assert.equal(
    rows.reduce((sum, row) => sum + row.int64('f:n'), 0n),
    0n,
  );
}

async function run(step, index) {
  const lane = `${step.name}-${name}-${index}`;
  for (let count = 1n; !isStopped; count++) {
    await step(lane, count);
    if (step !== audit) writeSync(3, `${lane} ${count} ${db.localReadCount}\n`);
  }
}

await Promise.all([increment, increment, swap, transfer, audit].map(run));
await db.close();
