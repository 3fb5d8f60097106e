/** Maintenance on the real disk: by the command, and on each kind of connection. */
import { expect, onTestFinished, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import type { ServerConnection } from '../../../src/client/index.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { realEnv } from '../../../src/io/index.ts';
import type { Admin } from '../../../src/base/model/index.ts';
import { openShared } from '../../../src/multiprocess/index.ts';
import { TestClock } from '../../../src/testing/index.ts';
import { cellar, scratchFolder, serverWithTable } from '../../support/security.ts';

const root = scratchFolder();

/** Returns the folder of a store whose only cell expired a month ago. */
async function makeOldStore(name: string): Promise<string> {
  const clock = new TestClock(Date.now() - 30 * 86_400_000);
  await using db = await openEmbedded(`${root}/${name}`, { env: { ...realEnv(), clock } });
  await db.admin.createTable({ name: 'old', families: ['f'] });
  await db.table('old').put('r', { 'f:q': 'v' }, { ttl: 1000 });
  await db.admin.flush();
  return `${root}/${name}`;
}

async function serve(dir: string) {
  const connection = await openEmbedded(dir);
  onTestFinished(() => connection.close());
  return serverWithTable({ connection, port: 0 });
}

async function expectMaintained(admin: Admin) {
  expect((await admin.maintain({ dryRun: true })).done).toMatchObject([{ kind: 'compact' }]);
  const reports: string[] = [];
  const { disk } = await admin.maintain({ onProgress: ({ what }) => reports.push(what) });
  expect(reports.at(-1)).toMatch(/^compact old\//);
  expect(disk[0]).toMatchObject({ kind: 'store files', bytes: 0 });
  expect((await admin.maintain()).done).toEqual([]);
}

test.each(['closed', 'served'])('the command on a %s folder', async (name) => {
  const dir = await makeOldStore(name);
  if (name === 'served') await serve(dir);
  const run = async (command: string) => (await cellar(`${command} --data ${dir}`)).text;
  expect(await run('stats')).toMatch(/^maintenance due +compact old\//m);
  expect(await run('maintain --dry-run')).toMatch(/^Due: compact old\//);
  expect(await run('maintain')).toMatch(/^Done: compact old\/.*\n +store files +0 bytes/m);
  expect(await run('maintain')).toMatch(/^Nothing is due/);
  expect(await run('stats')).toMatch(
    /^disk: history +\d+ bytes; held by history_retention_ms; cleanup due 2/m,
  );
  expect(await cellar(`maintain --data ${dir}-absent`)).toMatchObject({ status: 1 });
});

test('connect()', async () => {
  const { addresses } = await serve(await makeOldStore('remote'));
  await using db = (await connect(`hbase+rpc://${addresses.rpc}`)) as ServerConnection;
  await expectMaintained(db.admin);
});

test('openShared()', async () => {
  await using db = await openShared(await makeOldStore('shared'));
  await expectMaintained(db.admin);
});
