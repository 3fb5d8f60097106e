/**
 * Makes transactions that conflict on a shared folder, from eight lanes, until it is told to stop.
 * It then sends what each has read and written, for `books.test.ts`. Arguments: the folder and a name.
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { codecs, declareTable, openShared, required } from '../../../dist/bundle/library.js';

const [folder, name] = process.argv.slice(2);
const ACCOUNTS = 12;
const REFUSED = new Error('refused');
const db = await openShared(folder, { historyRetentionMs: 0, localReads: 'eager' });
const accounts = await declareTable(db, {
  name: 'accounts',
  fields: { balance: required(codecs.long) },
  ttl: '1h',
  expiry: 'value',
});
const seats = await declareTable(db, {
  name: 'seats',
  fields: { guest: required(codecs.text) },
  indexes: { by: { on: ['guest'], unique: true } },
});
const anyAccounts = () => {
  const first = randomInt(ACCOUNTS);
  return [first, (first + randomInt(1, ACCOUNTS)) % ACCOUNTS].map((i) => `a${i}`);
};

/** Each returns the rows that it has read, and those that it has written, with null for none. */
const WORKS = {
  async move(tx) {
    const table = accounts.within(tx);
    const [from, to] = anyAccounts();
    const x = (await table.get(from))?.balance ?? null;
    if (randomInt(30) === 0) await sleep(1);
    const y = (await table.get(to))?.balance ?? null;
    const writes = { [from]: (x ?? 0n) - 7n, [to]: (y ?? 0n) + 7n };
    table.put(from, { balance: writes[from] });
    table[randomInt(4) === 0 ? 'replace' : 'put'](to, { balance: writes[to] });
    if (randomInt(40) === 0) throw REFUSED;
    return { reads: { [from]: x, [to]: y }, writes };
  },
  async fee(tx) {
    const { 'd:n': n } = await tx.table('notes').increment('fees', { 'd:n': 1 });
    return { reads: { fees: n === 1n ? null : n - 1n }, writes: { fees: n } };
  },
  async audit(tx) {
    const all = await accounts.within(tx).scan();
    return { total: all.reduce((sum, { values }) => sum + values.balance, 0n) };
  },
  async seat(tx) {
    const table = seats.within(tx);
    const [guest, seat] = [`g${randomInt(5)}`, `s${randomInt(4)}`];
    const found = (await table.index('by').get([guest]))?.row ?? null;
    if (found !== null) table.delete(found);
    else table.put(seat, { guest });
    const own = (await table.get(found ?? seat))?.guest ?? null;
    const writes = found === null ? { [seat]: guest } : { [found]: null };
    return { guest, found, writes, own };
  },
  /** It does not look first, so only the unique index can refuse it. */
  async claim(tx) {
    const [guest, seat] = [`g${randomInt(5)}`, `s${randomInt(4)}`];
    seats.within(tx).put(seat, { guest });
    return { writes: { [seat]: guest } };
  },
};
const KINDS = ['move', 'move', 'move', 'fee', 'fee', 'audit', 'seat', 'seat', 'claim'];
const log = [];
let isStopped = false;

/** A transaction that writes a row follows its connection's unawaited write of that row. */
async function followPut(row, n) {
  const put = db.table('notes').put(row, { 'd:n': n });
  const { value } = await db.transact((tx) => tx.table('notes').increment(row, { 'd:n': 1 }));
  await put;
  assert.equal(value['d:n'], n + 1n);
}

async function lane(index) {
  for (let step = 1n; !isStopped; step++) {
    if (randomInt(16) === 0) await followPut(`own-${name}-${index}`, 10n * step);
    try {
      const { tso, value } = await db.transact(WORKS[KINDS[randomInt(KINDS.length)]]);
      if (log.push({ tso, ...value }) % 50 === 0) process.send('progress');
    } catch (error) {
      if (error !== REFUSED && error.code !== 'DuplicateValueException') throw error;
    }
  }
}

process.send('open');
await once(process, 'message');
process.once('message', () => (isStopped = true));
await Promise.all(Array.from({ length: 8 }, (_, index) => lane(index)));
process.send({ log, localCount: db.localTransactionCount });
await once(process, 'disconnect');
await db.close();
