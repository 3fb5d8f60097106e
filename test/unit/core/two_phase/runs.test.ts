/** The start of a stream job: when it is refused, and what a takeover rolls back. */
import { expect, test } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { hiddenName } from '../../../../src/core/engine/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { LEDGER_TABLE } from '../../../../src/core/two_phase/index.ts';
import type { Origin } from '../../../../src/core/two_phase/index.ts';
import { codeOf, contentOf, onStore, openOn } from '../../../support/transactions.ts';

interface Start {
  job: string;
  sink?: string;
  table?: string;
  prefix?: string;
  subtask?: number;
  parallelism?: number;
  /** Absent: the job has no state. */
  from?: Origin[];
  checkpoint?: number;
  allowReplay?: boolean;
}

/** Joins as one subtask of a sink does, and returns what the subtask can do. */
async function join(db: StoreConnection, start: Start) {
  const base = { sink: 's', table: 't', prefix: 'p', subtask: 0, parallelism: 1, ...start };
  const { table, prefix, subtask } = base;
  const from = start.from ?? [{ run: null, table, prefix, checkpoint: 0, after: 0n }];
  const checkpoint = start.checkpoint ?? from[0]!.checkpoint;
  const request = { allowReplay: false, ...base, from, checkpoint };
  const joined = await db.transactions.withJobSinks((sinks) => sinks.join(request));
  const { run, producer, epoch } = joined;
  let after = joined.since;
  const takeOver = async (settled = true) => {
    const asked = { ...request, ...joined, settled };
    const answer = await db.transactions.withJobSinks((sinks) => sinks.takeOver(asked));
    after = answer.since;
    return answer.aborted;
  };
  const prepare = async (id: number) => {
    const label = `${prefix}-${subtask}-${id}-${epoch}`;
    after = await prepared(db, label, table, { producer, epoch });
    return label;
  };
  const commit = async (id: number) => db.transactions.commit({ label: await prepare(id) });
  const state = (id: number): Origin[] => [{ run, table, prefix, checkpoint: id, after }];
  return { takeOver, prepare, commit, state };
}

async function prepared(db: StoreConnection, label: string, table = 't', options = {}) {
  const { txnId } = await db.transactions.begin({ label, ...options });
  await db.transactions.load({ label }, 0, [{ table, put: label, values: { 'f:q': '' } }]);
  await db.transactions.prepare({ label });
  return txnId;
}

async function committed(db: StoreConnection, label: string) {
  await prepared(db, label);
  await db.transactions.commit({ label });
}

const labels = async (db: StoreConnection) =>
  (await db.transactions.list({ state: 'PREPARED' })).map(({ label }) => label);

test('a refused start changes nothing, whichever subtask comes first', () =>
  onStore(1, async (db) => {
    const first = await join(db, { job: 'a' });
    await first.takeOver();
    await first.commit(1);
    const old = first.state(1);
    await first.commit(2);
    const held = await first.prepare(3);
    const before = await db.transactions.list();
    const two = { job: 'b', parallelism: 2 };
    expect(await codeOf(join(db, { ...two, subtask: 1 }))).toBe('REPLAY');
    await join(db, { ...two, subtask: 1, from: [], checkpoint: 1 });
    expect(await codeOf(join(db, { ...two, from: old }))).toBe('REPLAY');
    const check = { job: 'b', table: 't', prefix: 'p', from: old, allowReplay: false };
    expect(await codeOf(db.transactions.withJobSinks((sinks) => sinks.check(check)))).toBe(
      'REPLAY',
    );
    expect(await db.transactions.list()).toEqual(before);
    await db.transactions.commit({ label: held });
    await first.commit(4);
  }));

test('a takeover rolls back the predecessor and shuts it out, also after a crash', () =>
  onStore(2, async (db, env) => {
    const first = await join(db, { job: 'a' });
    await first.takeOver();
    const held = await first.prepare(1);
    const state = first.state(1);
    const later = await first.prepare(2);
    const second = await join(db, { job: 'b', prefix: 'q', from: state });
    expect(await labels(db)).toEqual([held, later]);
    expect(await second.takeOver(false)).toEqual([later]);
    expect(await second.takeOver(false)).toEqual([]);
    expect(await labels(db)).toEqual([held]);
    expect(await codeOf(first.prepare(3))).toBe('SUPERSEDED');
    const next = env.crash({ keepUnsynced: 0 });
    const restart = async () => {
      const reopened = await openOn(next);
      expect(await codeOf(join(reopened, { job: 'a', from: state }))).toBe('SUPERSEDED');
      await join(reopened, { job: 'b', prefix: 'q', from: state });
      await reopened.close();
    };
    await next.drive(restart(), 10_000_000);
  }));

test.each([1, 2, 3, 4, 5, 6, 7, 8])('of a commit and a takeover only one wins: seed %i', (seed) =>
  onStore(seed, async (db, env) => {
    const first = await join(db, { job: 'a' });
    await first.takeOver();
    const state = first.state(1);
    const [racing, other] = [await first.prepare(2), await first.prepare(3)];
    const second = await join(db, { job: 'b', from: state });
    const commit = async () => {
      if (seed % 2 === 0) await env.timers.sleep(seed - 2);
      return db.transactions.commit({ label: racing });
    };
    const outcome = await Promise.all([codeOf(second.takeOver()), codeOf(commit())]);
    expect([
      ['REPLAY', 'OK', other],
      ['OK', 'TXN_ABORTED'],
    ]).toContainEqual([...outcome, ...(await labels(db))]);
  }),
);

test('a savepoint is restored once, whatever prefixes the jobs draw', () =>
  onStore(3, async (db) => {
    const first = await join(db, { job: 'a', prefix: 'x' });
    await first.commit(1);
    const second = await join(db, { job: 'b', prefix: 'y', from: first.state(1) });
    await second.takeOver();
    const third = await join(db, { job: 'c', prefix: 'z', from: second.state(2) });
    await third.takeOver();
    await third.commit(3);
    for (const from of [first.state(1), second.state(2)]) {
      expect(await codeOf(join(db, { job: 'd', prefix: 'w', from }))).toBe('REPLAY');
    }
    await join(db, { job: 'd', prefix: 'w', from: third.state(3) });
  }));

test('the commits of a job before an allowed replay do not count, even for an idle subtask', () =>
  onStore(4, async (db) => {
    await (await join(db, { job: 'a' })).commit(9);
    const idle = await join(db, { job: 'b', allowReplay: true });
    await idle.takeOver();
    await (await join(db, { job: 'c', from: idle.state(1) })).takeOver();
  }));

test('a copy with the same prefix and another table leaves the original alone', () =>
  onStore(5, async (db) => {
    await db.admin.createTable({ name: 'u', families: ['f'] });
    const original = await join(db, { job: 'a' });
    await original.takeOver();
    const from = original.state(1);
    await original.commit(2);
    const held = await original.prepare(3);
    const copy = await join(db, { job: 'b', table: 'default:u', from });
    expect(await copy.takeOver()).toEqual([]);
    await copy.commit(2);
    await original.commit(4);
    expect(await labels(db)).toEqual([held]);
    expect(await codeOf(join(db, { job: 'c', table: 'u', prefix: 'q', from }))).toBe('REPLAY');
  }));

test('two sinks of a job share a prefix', () =>
  onStore(6, async (db) => {
    const one = await join(db, { job: 'a', sink: 'one' });
    await one.takeOver();
    await one.commit(1);
    const held = await one.prepare(2);
    const other = await join(db, { job: 'a', sink: 'other' });
    expect(await other.takeOver()).toEqual([]);
    await other.commit(1);
    await db.transactions.commit({ label: held });
    await one.commit(3);
    expect(await contentOf(db)).toHaveLength(4);
  }));

test('a restarted subtask sweeps its share of its own run, and fences former attempts', () =>
  onStore(7, async (db) => {
    const subtasks = [];
    const left = [];
    for (const subtask of [0, 1, 2]) {
      subtasks.push(await join(db, { job: 'a', subtask, parallelism: 3 }));
      left.push(await subtasks[subtask]!.prepare(2));
    }
    const again = await join(db, { job: 'a', parallelism: 2, from: subtasks[0]!.state(1) });
    const own = await again.prepare(2);
    expect(await codeOf(subtasks[0]!.takeOver())).toBe('FENCED');
    expect(await again.takeOver()).toEqual([left[0], left[2]]);
    expect(await labels(db)).toEqual([left[1], own]);
    expect(await codeOf(subtasks[2]!.prepare(3))).toBe('FENCED');
  }));

test('without checkpoints, only a subtask that has committed is refused a restart', () =>
  onStore(8, async (db) => {
    const batch = { job: 'a', parallelism: 2 };
    await (await join(db, batch)).commit(1);
    await (await join(db, { ...batch, subtask: 1 })).takeOver(false);
    expect(await codeOf(join(db, batch))).toBe('REPLAY');
  }));

test('a sink that lost its state in a restore spares what that checkpoint holds', () =>
  onStore(9, async (db) => {
    const first = await join(db, { job: 'a' });
    const [, later] = [await first.prepare(1), await first.prepare(2)];
    const second = await join(db, { job: 'b', from: [], checkpoint: 1 });
    expect(await second.takeOver()).toEqual([later]);
  }));

test('a state of the first connector is judged by labels and times', () =>
  onStore(10, async (db) => {
    const from = (checkpoint: number) => [
      { run: null, table: 't', prefix: 'p', checkpoint, after: 0n },
    ];
    // An earlier job, then one that replayed it with subtask 0 idle.
    for (const label of ['p-0-9-1', 'p-1-1-2', 'p-1-2-2', 'p-0-0-3-1']) await committed(db, label);
    await db.transactions.fence('p-1');
    await prepared(db, 'p-1-3-1', 't', { producer: 'p-1', epoch: 1 });
    expect(await codeOf(join(db, { job: 'a', prefix: 'q', from: from(1) }))).toBe('REPLAY');
    const next = await join(db, { job: 'b', subtask: 1, parallelism: 2, from: from(2) });
    const own = await next.prepare(3);
    expect(await next.takeOver()).toEqual(['p-1-3-1']);
    expect(await codeOf(prepared(db, 'x', 't', { producer: 'p-1', epoch: 1 }))).toBe('FENCED');
    await db.transactions.commit({ label: own });
    expect(await codeOf(join(db, { job: 'c', prefix: 'q', from: from(2) }))).toBe('REPLAY');
  }));

/** Returns the rows of runs, owners and epochs that a sweep leaves after so many days. */
async function sweptAfter(db: StoreConnection, env: SimEnv, days: number) {
  env.clock.step(days * 86_400_000);
  await env.timers.sleep(100);
  await db.transactions.expiry.sweep();
  const rows = await db.table(hiddenName(LEDGER_TABLE)).scan().toArray();
  return rows.map(({ rowText }) => rowText).filter((row) => /^[rof]/.test(row));
}

test('the records of a run expire unless it is used, and its job can join again', () =>
  onStore(20, async (db, env) => {
    const job = await join(db, { job: 'a' });
    await job.takeOver();
    const all = await sweptAfter(db, env, 36);
    expect(all).toHaveLength(5);
    const label = await job.prepare(1);
    expect(await sweptAfter(db, env, 38)).toEqual(all);
    await db.transactions.rollback({ label });
    await sweptAfter(db, env, 36);
    await job.commit(2);
    expect(await sweptAfter(db, env, 36)).toEqual(all);
    expect(await sweptAfter(db, env, 2)).toEqual([]);
    expect(await codeOf(job.prepare(3))).toBe('FENCED');
    const restarted = await join(db, { job: 'a', from: job.state(2) });
    await restarted.takeOver();
    await restarted.commit(3);
    expect(await sweptAfter(db, env, 0)).toEqual(all);
  }));

test.each([8, 60])('after %i days a job starts from its last state, or from none', (days) =>
  onStore(22, async (db, env) => {
    const first = await join(db, { job: 'a' });
    await first.takeOver();
    await first.commit(1);
    const old = first.state(1);
    const { label, txnId } = await first.commit(2);
    await sweptAfter(db, env, days);
    expect(await db.transactions.list()).toEqual([]);
    expect(await db.transactions.status({ label, txnId })).toMatchObject({ state: 'COMMITTED' });
    for (const job of ['a', 'b']) {
      expect(await codeOf(join(db, { job, from: old }))).toBe('REPLAY');
      await join(db, { job, from: first.state(2) });
    }
    await join(db, { job: 'a' });
    await (await join(db, { job: 'c' })).takeOver();
  }),
);

test('a job that was superseded stays so after its run has expired', () =>
  onStore(21, async (db, env) => {
    const first = await join(db, { job: 'a' });
    await first.takeOver();
    const second = await join(db, { job: 'b', from: first.state(1) });
    await second.takeOver();
    await sweptAfter(db, env, 20);
    const third = await join(db, { job: 'c', from: second.state(2) });
    await third.takeOver();
    const rows = await sweptAfter(db, env, 20);
    expect(rows.filter((row) => row.startsWith('r'))).toEqual(['rb:s', 'rc:s']);
    expect(await codeOf(join(db, { job: 'a', from: first.state(1) }))).toBe('SUPERSEDED');
    expect(await codeOf(second.prepare(3))).toBe('SUPERSEDED');
    await third.commit(3);
  }));

test('a run of release 0.2 ages from the first sweep', () =>
  onStore(22, async (db, env) => {
    await committed(db, 'any');
    const stored =
      '{"id":"a:s","table":"t","prefix":"p","stream":"a:s","since":"1","allowReplay":false,"origin":null,"isActive":true}';
    await db.table(hiddenName(LEDGER_TABLE)).put('ra:s', { 'r:s': stored });
    expect(await sweptAfter(db, env, 40)).toEqual(['ra:s']);
    expect(await sweptAfter(db, env, 40)).toEqual([]);
  }));
