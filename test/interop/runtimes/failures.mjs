// Lets an operation of a transaction fail, and prints for each way of treating its promise whether
// the transaction's other write was committed. The library distinguishes these ways by how the
// JavaScript engine calls `then` (src/base/calls/watched_promise.ts).
import assert from 'node:assert/strict';
import { NoSuchColumnFamilyException, open } from 'cellardb';

const ignore = () => {};
const fail = (table) => table.increment('r', { 'absent:q': 1n });

async function awaitInTry(promise) {
  try {
    await promise;
  } catch (error) {
    assert.ok(error instanceof NoSuchColumnFamilyException);
  }
}

const WAYS = {
  awaitedInTry: (table) => awaitInTry(fail(table)),
  allInTry: (table) => awaitInTry(Promise.all([fail(table), fail(table)])),
  allSettled: (table) => Promise.allSettled([fail(table)]),
  caught: (table) => void fail(table).catch(ignore),
  caughtByBoundFunction: (table) => void fail(table).catch(ignore.bind(null)),
  awaited: (table) => fail(table),
  ignored: (table) => void fail(table),
  chainedWithoutCatch: (table) => void fail(table).then(ignore).finally(ignore),
  awaitedByForgottenHelper: (table) => void awaitInTry(fail(table)),
  inForgottenAll: (table) => void Promise.all([fail(table)]).catch(ignore),
  chainedToSuccess: (table) => void table.get('r').then(() => fail(table)),
};

const db = await open(process.argv[2]);
await db.admin.createTable({ name: 't', families: ['f'] });
const outcomes = { committed: [], aborted: [] };
for (const [name, way] of Object.entries(WAYS)) {
  const work = async (tx) => {
    tx.table('t').put(name, { 'f:q': 'v' });
    await way(tx.table('t'));
  };
  const error = await db.transact(work).then(ignore, (thrown) => thrown);
  const isCommitted = await db.table('t').exists(name);
  assert.ok(isCommitted ? error === undefined : error instanceof NoSuchColumnFamilyException, name);
  outcomes[isCommitted ? 'committed' : 'aborted'].push(name);
}
await db.close();
console.log(JSON.stringify(outcomes));
