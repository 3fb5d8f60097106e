/** Ctrl-C during `cellar push --replace`, after the cluster's table has been emptied. */
import { expect, test } from 'vitest';
import { open, startServer } from '../../../src/index.ts';
import { CliHarness, words } from '../../support/cli.ts';
import { TIMEOUT, fill } from '../../support/migration.ts';

test.each(['folder', 'server'])('a push from a %s names its snapshot', TIMEOUT, async (source) => {
  const cli = new CliHarness(open);
  await using cluster = await startServer();
  await using store = await open('store', { env: cli.env, logSegmentBytes: 65_536 });
  for (const db of [store, cluster.connection])
    await db.admin.createTable({ name: 't', families: ['f'] });
  await fill(store.table('t'), 3000, 1000);
  const replaced = cluster.connection.table('t');
  await replaced.put('old', { 'f:a': 'v' });
  await using server =
    source === 'server' ? await startServer({ connection: store, port: 0 }) : null;
  if (server === null) await store.close();

  const from = server === null ? '--data store' : `--server ${server.addresses.http}`;
  const line = `push hbase+rpc://${cluster.addresses.rpc} ${from} --replace --bandwidth 50K`;
  let interrupt;
  const ran = cli.run(words(line), { variables: {}, onInterrupt: (one) => (interrupt = one) });
  await expect.poll(() => replaced.exists('old'), TIMEOUT).toBe(false);
  interrupt();
  const { status, stderr } = await ran;
  expect(stderr.match(/Interrupted|t-replaced-1/g)).toEqual(['Interrupted', 't-replaced-1']);
  expect(status).toBe(130);
});
