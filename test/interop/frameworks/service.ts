/** A small service whose modules import its store, and its tests for each runner. */

const HOOKS = 'const hooks = { beforeAll, beforeEach, afterAll };';
const MISTAKES = ['CELLAR_DROPPED_SEED', 'CELLAR_CONCURRENT_TESTS'];

const vitest = (name: string, ...flags: string[]) => ({
  name,
  args: (seed: number) => [
    '../node_modules/vitest/vitest.mjs',
    'run',
    '--sequence.shuffle',
    `--sequence.seed=${seed}`,
    ...flags,
  ],
  head: `import { afterAll, beforeAll, beforeEach, describe, test, vi } from 'vitest';
    ${HOOKS}
    const fake = { on: () => vi.useFakeTimers({ now: 0 }), tick: vi.advanceTimersByTime, off: vi.useRealTimers };`,
  passed: /Tests +11 passed/,
  mistakes: MISTAKES,
});

/** `head` defines `hooks`, `describe`, `test`, and `fake` for a Date of 1970. */
export const RUNNERS = [
  vitest('Vitest'),
  vitest('Vitest with shared modules', '--no-isolate', '--maxWorkers=1'),
  {
    name: 'Jest',
    args: (seed: number) => [
      '--experimental-vm-modules',
      '../node_modules/jest/bin/jest.js',
      '--runInBand',
      '--randomize',
      `--seed=${seed}`,
    ],
    head: `import { jest } from '@jest/globals';
      const hooks = { beforeAll, beforeEach, afterAll };
      const fake = { on: () => jest.useFakeTimers({ now: 0 }), tick: jest.advanceTimersByTime, off: jest.useRealTimers };`,
    passed: /Tests: +1 skipped, 11 passed/,
    mistakes: MISTAKES.slice(0, 1),
  },
  {
    name: 'node:test',
    args: () => ['--test', '--test-reporter=tap'],
    head: `import { after as afterAll, before as beforeAll, beforeEach, describe, mock, test } from 'node:test';
      ${HOOKS}
      const fake = { on: () => mock.timers.enable(), tick: (ms) => mock.timers.tick(ms), off: () => mock.timers.reset() };`,
    // It also counts the two subtests.
    passed: /# pass 13\b/,
    mistakes: MISTAKES,
  },
];

const SERVICE = {
  'package.json': JSON.stringify({ type: 'module', jest: { transform: {} } }),
  'db.js': `import { open } from 'cellardb';
    export const db = process.env.NODE_ENV === 'test'
      ? await (await import('cellardb/testing')).openTestStore({ strict: true })
      : await open('shop.db');`,
  'users.js': `import { codecs, declareTable } from 'cellardb';
    import { db } from './db.js';
    const indexes = { byEmail: { on: ['email'], unique: true } };
    const users = await declareTable(db, { name: 'users', fields: { email: codecs.text }, indexes });
    export const register = (id, welcome) => db.transact(async (tx) => {
      users.within(tx).put(id, { email: id + '@example.org' });
      await welcome?.();
    });
    export const list = async () => (await users.index('byEmail').scan().toArray()).map(({ row }) => row).join();`,
  'sessions.js': `import { codecs, declareTable } from 'cellardb';
    import { db } from './db.js';
    const sessions = await declareTable(db, { name: 's', fields: { user: codecs.text }, expiry: 'record', ttl: '1h' });
    export const logIn = (user) => sessions.put('token', { user });
    export const who = async () => (await sessions.get('token'))?.user;`,
};

const TESTS = {
  users: `
    const starts = (seeded) => async () => {
      assert.equal(await list(), seeded);
      await register('new');
    };
    test('first', starts('ada'));
    test.skip('skipped', () => {});
    describe('with bo', () => {
      const inner = storeFixture(hooks, { on: store, setUp: () => register('bo') });
      test('before', starts('ada,bo'));
      describe('and cy', () => {
        storeFixture(hooks, { on: inner, setUp: () => register('cy') });
        for (const name of ['one', 'two']) test(name, starts('ada,bo,cy'));
      });
      test('after', starts('ada,bo'));
    });
    describe('with retries', () => {
      storeFixture(hooks, { on: store, retryTransactions: true });
      test('a welcome within the work is sent twice', async () => {
        let sent = 0;
        await register('di', () => sent++);
        assert.equal(sent + ' ' + await list(), '2 ada,di');
      });
    });
    test('subtests', async function () {
      await starts('ada')();
      for (const name of ['one', 'two']) await arguments[0]?.test?.(name, starts('ada'));
    });
    test('an abandoned transaction', () =>
      new Promise((begun) => void register('never', () => new Promise(() => begun()))));`,
  sessions: `
    import { logIn, who } from './sessions.js';
    storeFixture(hooks, { on: store, setUp: () => logIn('ada') });
    test('seeded', async () => assert.equal(await list() + await who(), 'adaada'));
    for (const user of ['bo', 'cy']) test('the session of ' + user + ' ends', async () => {
      fake.on();
      try {
        await logIn(user);
        fake.tick(3_599_000);
        assert.equal(await who(), user);
        fake.tick(2000);
        assert.equal(await who(), undefined);
      } finally {
        fake.off();
      }
    });`,
  // In any order, the second suite writes, and so after a test.
  CELLAR_DROPPED_SEED: `
    let suites = 0;
    for (const name of ['one', 'two']) describe(name, () => {
      hooks.beforeAll(async () => void (suites++ && await register('root')));
      test('lists', list);
    });`,
  CELLAR_CONCURRENT_TESTS: `
    describe('at once', { concurrent: true, concurrency: true }, () => {
      for (const name of ['one', 'two']) test(name, async () => void (await register(name)));
    });`,
};

/** Returns the text of each file by its name. */
export function serviceFiles({ head }: { head: string }): Record<string, string> {
  const start = `${head}
    import assert from 'node:assert/strict';
    import { storeFixture } from 'cellardb/testing';
    import { db } from './db.js';
    import { list, register } from './users.js';
    const store = storeFixture(hooks, { on: db, setUp: () => register('ada') });`;
  const tests = Object.entries(TESTS).map(([name, text]) => [`${name}.test.js`, start + text]);
  return { ...SERVICE, ...Object.fromEntries(tests) };
}
