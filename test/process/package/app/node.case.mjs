import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, rmdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { mock, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import * as cellar from 'cellardb';
import * as level from 'cellardb/level';
import * as testing from 'cellardb/testing';
import scenario from './scenario.cjs';

const matchers = (check) => ({ toEqual: check, toStrictEqual: check });
const expect = (actual) => ({
  ...matchers((wanted) => assert.deepEqual(actual, wanted)),
  not: matchers((wanted) => assert.notDeepEqual(actual, wanted)),
});
const timers = {
  fake: () => mock.timers.enable({ now: Date.now() }),
  restore: () => mock.timers.reset(),
};
scenario.register({ test, expect, timers, cellar, level, testing });

test('import and require give the same classes', () => {
  assert.equal(createRequire(import.meta.url)('cellardb').Result, cellar.Result);
});

test('a worker thread', async () => {
  const code = `const { inFolder, runStore } = require('./scenario.cjs');
    inFolder((dir) => runStore(require('cellardb'), dir))
      .then((rows) => require('node:worker_threads').parentPort.postMessage(rows));`;
  assert.deepEqual(await once(new Worker(code, { eval: true }), 'message'), [['a=1', 'b=2']]);
});

test('a working directory that changes, and then is deleted', async () => {
  const home = process.cwd();
  await scenario.inFolder(async (dir) => {
    try {
      process.chdir(dir);
      await scenario.runStore(cellar, '.');
      const db = await cellar.open('other');
      const view = await cellar.openReadOnly(cellar.realEnv({ workersMax: 0 }), 'store');
      mkdirSync('gone');
      process.chdir('gone');
      rmdirSync(`${dir}/gone`);
      await db.admin.createTable({ name: 't', families: ['f'] });
      await db.table('t').put('a', { 'f:q': '1' });
      await db.admin.flush();
      await db.close();
      assert.equal(await view.table('t').count(), 2);
      await view.close();
      const again = await cellar.open(`${dir}/other`);
      assert.equal((await again.files()).length, 1);
      await again.close();
    } finally {
      process.chdir(home);
    }
  });
});
