/** The WAL that a store keeps for a chain which nobody continues. */
import { readdirSync, truncateSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { openEmbedded } from '../../../src/embedded/index.ts';
import { realEnv } from '../../../src/io/index.ts';
import { runCli } from '../../../src/cli/run.ts';
import { startServer } from '../../../src/server/index.ts';
import { listBackups } from '../../../src/tools/backup/index.ts';
import { OWN_PORTS } from '../../support/cli_targets.ts';
import { scratchFolder } from '../../support/processes.ts';

/** Returns a store whose archive has grown beyond 1 GiB, by a sparse file, after two full backups. */
async function forgetChain() {
  const top = scratchFolder();
  const [dir, to, warn] = [`${top}/store`, `${top}/backups`, vi.fn()];
  const logger = { debug() {}, info() {}, warn, error() {} };
  const db = await openEmbedded(dir, { logSegmentBytes: 65_536, logger });
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.backups.create(to);
  const { id } = await db.backups.create(to);
  const write = async () => {
    for (let i = 0; i < 8; i++) await db.table('t').put('r', { 'f:q': Buffer.alloc(40_000) });
    await db.admin.flush('t');
    await db.engine.background.releaseLogAgain();
  };
  await write();
  expect(warn).not.toHaveBeenCalled();
  const archive = db.engine.layout.archivedWal;
  const segments = () => readdirSync(archive).sort();
  await db.close();
  truncateSync(`${archive}/${segments().at(-1)}`, 2 ** 30 + 1);
  const reopened = await openEmbedded(dir, { logSegmentBytes: 65_536, logger });
  const warnings = () => warn.mock.calls.map(([, text]) => text);
  return { db: reopened, dir, to, id, warnings, segments };
}

test('an open warns once of more than 1 GiB, and ends no chain', async () => {
  const { db, dir, to, id, warnings } = await forgetChain();
  await using _ = db;
  await db.engine.archive.prune();
  expect(warnings()).toEqual([expect.stringContaining(`the chain of backup ${id} in ${to}`)]);
  expect(warnings()[0]).toContain(`'cellar wal archive --release ${id} --data ${dir}'`);
  expect(db.engine.archive.needs()).toHaveLength(1);
});

test('commands on a server repeat the warning, and the named one releases the WAL', async () => {
  const { db, dir, to, id, segments } = await forgetChain();
  await using _ = db;
  await using server = await startServer({
    ...OWN_PORTS,
    connection: db,
    allowedPaths: [`${dir}/..`],
  });
  const run = async (...argv: string[]) => {
    let stderr = '';
    const status = await runCli([...argv, '--server', server.addresses.http!], {
      env: realEnv(),
      stdout: { isTerminal: false, write: async () => true },
      stderr: { isTerminal: false, write: async (text) => (stderr += text) !== '' },
      stdin: (async function* () {})(),
      terminal: null,
      progressStream: null,
      variables: {},
      openStore: () => Promise.reject(new Error('the store is served')),
      serveHost: null,
      onInterrupt: () => () => undefined,
    });
    return [status, stderr];
  };
  const warned = [0, expect.stringMatching(/^warning: more than 1 GiB of WAL/)];
  expect(await run('wal', 'archive')).toEqual(warned);
  expect(await run('backup', 'create', `${dir}-other`, '--standalone')).toEqual(warned);
  expect(await run('wal', 'archive', '--release', 'x')).toEqual([2, expect.stringContaining('x:')]);
  expect(await run('wal', 'archive', '--release', id)).toEqual([0, '']);
  expect([db.engine.archive.needs(), segments()]).toEqual([[], []]);
  expect((await listBackups(realEnv(), to)).backups).toHaveLength(2);
  expect((await db.backups.create(to, { incremental: 'or-full' })).kind).toBe('full');
});
