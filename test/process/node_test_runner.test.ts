/** A fixture under Node's own test runner, which only a process of its own can show. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ROOT } from '../support/pages.ts';

test("a write in a test's t.after belongs to that test", async () => {
  const program = `
    import { after, before, beforeEach, describe, test } from 'node:test';
    import { storeFixture } from 'cellardb/testing';
    process.on('warning', ({ code }) => code?.startsWith('CELLAR') && console.log('warned:', code));
    describe('shop', () => {
      const setUp = (db) => db.admin.createTable({ name: 't', families: ['d'] });
      const store = storeFixture({ beforeAll: before, beforeEach, afterAll: after }, { setUp });
      const put = () => store.db.table('t').put('r', { 'd:n': 'x' });
      const count = async () => console.log('rows:', await store.db.table('t').count());
      describe('a', () => test('cleans up', (t) => { t.after(put); t.after(put); }));
      describe('b', () => test('counts', count));
      describe('c', () => { before(() => console.log('seed') ?? put()); test('counts', count); });
    });`;
  const args = ['--input-type=module', '-e', program];
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: ROOT });
  const lines = stdout.match(/^(rows: \d+|warned: \w+|seed)$/gm)!;
  // The control: a nested `before` is still reported.
  expect([lines.slice(0, 2), lines.slice(2).sort()]).toEqual([
    ['rows: 0', 'seed'],
    ['rows: 0', 'warned: CELLAR_DROPPED_SEED'],
  ]);
});
