// Checks a busy server's metrics with Prometheus' own linter. Needs a build, and `promtool` on the
// PATH (Debian's package prometheus) or in PROMTOOL.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { connect, startServer } from '../../dist/bundle/library.js';

function lint(text) {
  const promtool = process.env.PROMTOOL ?? 'promtool';
  const run = spawnSync(promtool, ['check', 'metrics'], { input: text, encoding: 'utf8' });
  if (run.error) throw run.error;
  return { status: run.status, remarks: (run.stdout + run.stderr).split('\n').filter(Boolean) };
}

const server = await startServer({ port: 0, rest: { port: 0 } });
const { http, rpc, rest } = server.addresses;
const read = async (url, request) => (await fetch(url, request)).text();
try {
  const db = await connect(`hbase+rpc://${rpc}`, { native: true });
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('r', { 'f:q': 'v' });
  await db.table('t').get('r');
  await db.close();
  await read(`${rest}/t/r`);
  await server.connection.snapshot();
  // A label appears only once an abort or a refusal has happened.
  for (const verb of ['begin', 'rollback', 'commit']) {
    await read(`${http}/api/transaction/${verb}`, { method: 'POST', body: '{"label":"a"}' });
  }
  const text = await read(`${http}/metrics`);
  assert.match(text, /^cellar_request_duration_seconds_count.*operation="Get"} 1$/m);
  assert.match(text, /^txn_abort_total{/m);
  assert.deepEqual(lint(text), { status: 0, remarks: [] });
  console.log(`promtool accepts ${text.match(/^# TYPE/gm).length} metrics`);
} finally {
  await server.close();
}
