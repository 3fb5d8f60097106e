/**
 * Works on a shared folder until its input ends. Arguments: the folder and a name. Each lane counts
 * its own writes in the store, so one that is lost or repeated fails the worker at once. Every
 * acknowledged write is printed as `lane count`, followed by the worker's numbers of local reads and
 * local transactions.
 */
import assert from 'node:assert/strict';
import { writeSync } from 'node:fs';
import { codecs, declareTable, openShared, required } from '../../../dist/bundle/library.js';

const [folder, name] = process.argv.slice(2);
const ACCOUNTS = 20;
const db = await openShared(folder, { localReads: Number(name.slice(1)) % 4 === 0 || 'eager' });
const [counter, accounts] = [db.table('counter'), db.table('accounts')];
const badges = await declareTable(db, {
  name: 'badges',
  fields: { token: required(codecs.text) },
  indexes: { byToken: { on: ['token'], unique: true } },
  ttl: '1h',
  expiry: 'record',
});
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

/** Moves a unique value in a table with a TTL, beside an unawaited write and some flushes. */
async function renew(lane, count) {
  const token = `${lane} ${count}`;
  const put = counter.put(lane, { 'f:n': count - 1n });
  const work = async (tx) => {
    const own = badges.within(tx);
    const found = await own.index('byToken').get([`${lane} ${count - 1n}`]);
    own.put(lane, { token });
    return [found?.row, (await tx.table('counter').increment(lane, { 'f:n': 1 }))['f:n']];
  };
  const [{ value }] = await Promise.all([db.transact(work, { attemptsMax: 1000 }), put]);
  assert.deepEqual(value, [count === 1n ? undefined : lane, count]);
  // A kill may leave the outcome of a flush unknown.
  if (count % 50n === 0n) await db.admin.flush('badges').catch(() => undefined);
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
    if (step !== audit)
      writeSync(3, `${lane} ${count} ${db.localReadCount} ${db.localTransactionCount}\n`);
  }
}

await Promise.all([increment, increment, swap, transfer, renew, audit].map(run));
await db.close();
