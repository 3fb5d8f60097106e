/** Prepared XA branches that are decided without their coordinator. */
import { expect, test } from 'vitest';
import { openOn, onStore } from '../../../support/transactions.ts';

const XID = { format: 1, gtrid: 'aa', bqual: '01' };
const NAME = { label: 'xa:1:aa:01' };

async function prepare({ xa }, xid = XID, options = {}) {
  await xa.start(xid, options);
  await xa.load(xid, 0, [{ put: 'r', values: { 'f:q': 'v' } }], { table: 't' });
  await xa.end(xid);
  await xa.prepare(xid);
}

const codeOf = (verb) =>
  verb.then(
    () => 'XA_OK',
    (error) => error.code,
  );

const ROLLED_BACK = { commit: 'XA_HEURRB', rollback: 'XA_OK' };

test.each([
  { name: 'a rollback by label', decide: (db) => db.transactions.rollback(NAME), ...ROLLED_BACK },
  {
    name: 'a commit by label',
    decide: (db) => db.transactions.commit(NAME),
    commit: 'XA_OK',
    rollback: 'XA_HEURCOM',
  },
  {
    name: 'the prepared timeout',
    options: { preparedTimeoutMs: 0 },
    decide: (db) => db.transactions.expiry.tick(),
    ...ROLLED_BACK,
  },
  {
    name: 'a forced drop',
    decide: async (db) => {
      await db.admin.disableTable('t');
      await db.admin.dropTable('t', { force: true });
    },
    ...ROLLED_BACK,
  },
])('after $name the branch is kept until forget', ({ options, decide, commit, rollback }) =>
  onStore(1, async (first, env) => {
    await prepare(first, XID, options);
    await decide(first);
    const next = env.kill();
    const check = async () => {
      const db = await openOn(next, { transactions: { label_keep_max_second: 1 } });
      await next.timers.sleep(2000);
      await db.transactions.expiry.sweep();
      expect(await codeOf(db.xa.commit(XID))).toBe(commit);
      expect(await codeOf(db.xa.rollback(XID))).toBe(rollback);
      expect(await codeOf(db.xa.start(XID))).toBe('XAER_DUPID');
      expect(await codeOf(db.xa.end(XID))).toBe('XAER_PROTO');
      expect(await db.xa.recover()).toMatchObject([{ xid: XID, heuristic: true }]);
      await db.xa.forget(XID);
      expect(await db.xa.recover()).toEqual([]);
      expect(await codeOf(db.xa.commit(XID))).toBe('XAER_NOTA');
      await db.close();
    };
    await next.drive(check());
  }),
);

test("the coordinator's own decision, and that of an unprepared branch, is not heuristic", () =>
  onStore(2, async (db) => {
    await prepare(db);
    await db.xa.rollback(XID);
    expect(await codeOf(db.xa.commit(XID))).toBe('XAER_PROTO');
    await db.xa.start(XID);
    await db.transactions.rollback(NAME);
    expect(await codeOf(db.xa.commit(XID))).toBe('XA_RBROLLBACK');
    expect(await db.xa.recover()).toEqual([]);
  }));

test('recover pages through prepared and heuristic branches in one order', () =>
  onStore(3, async (db) => {
    for (const bqual of ['01', '02', '03']) await prepare(db, { ...XID, bqual });
    await db.transactions.rollback({ label: 'xa:1:aa:02' });
    const first = await db.xa.recover({ limit: 2 });
    const rest = await db.xa.recover({ after: first[1].txnId });
    expect([first, rest].map((page) => page.map(({ xid }) => xid.bqual))).toEqual([
      ['01', '02'],
      ['03'],
    ]);
    expect(await db.xa.recover({ prefix: 'bb' })).toEqual([]);
  }));
