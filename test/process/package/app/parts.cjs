// Prints the parts of the library that are loaded after each step.
'use strict';
const path = require('node:path');
const { open, prefixFilter, startServer } = require('cellardb');

function report(step) {
  const names = Object.keys(require.cache).map((file) => path.basename(file));
  const parts = names.flatMap((name) => /^core\.(\w+)\.cjs$/.exec(name)?.[1] ?? []);
  console.log(`${step}:${parts.sort().join()}`);
}

async function main() {
  const first = await open('parts-store');
  await first.admin.createTable({ name: 't', families: ['f'] });
  await first.table('t').put('r', { 'f:q': Buffer.alloc(300_000) });
  await first.close();
  const db = await open('parts-store');
  await db.transact(async (tx) => tx.table('t').put('s', { 'f:q': 'v' }));
  await db.table('t').get('r');
  await db.table('t').scan().toArray();
  report('store');
  await db
    .table('t')
    .scan({ filter: prefixFilter('r') })
    .toArray();
  report('filter');
  await db.close();
  const hooks = [];
  const add = (hook) => hooks.push(hook);
  require('cellardb/testing').storeFixture({ beforeAll: add, beforeEach: add, afterAll: add });
  for (const hook of hooks) await hook();
  report('fixture');
  await (await startServer()).close();
  report('server');
}

void main();
