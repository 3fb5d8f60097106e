/** What an operator is told about a wrong port, a wrong password, a lost cluster and a hangup. */
import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { errorText } from '../../../../src/cli/runtime/output.ts';
import { onHangup } from '../../../../src/cli/runtime/hangup.ts';
import { connectOverHttp } from '../../../../src/client/http_tunnel.ts';
import { ConnectionException, connect } from '../../../../src/client/index.ts';
import { ApiClient } from '../../../../src/client/http/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import { watchCluster } from '../../../../src/server/gateway/cluster_watch.ts';
import { startServer } from '../../../../src/server/index.ts';

const env = realEnv({ workersMax: 0 });

test('a URL with the port of another protocol gets the right scheme', async () => {
  await using server = await startServer({ rpc: { port: 0 }, zookeeper: { port: 0 } });
  const { rpc, zookeeper } = server.addresses;
  const error = await connect(`hbase+rpc://${zookeeper}`).catch((thrown: unknown) => thrown);
  expect(errorText(error, false)).toContain(
    `pass --tls. If this is ZooKeeper's port, use hbase+zk://${zookeeper}`,
  );
  const api = new ApiClient({ url: `http://${rpc}`, env });
  await expect(api.get('/api/status')).rejects.toThrow('use an hbase+rpc:// URL');
});

test.each([
  [{}, 'are missing'],
  [{ user: 'a', password: 'c' }, 'the user or password is wrong'],
  [{ token: 'c' }, 'the token is wrong'],
])('credentials %j: %s', async (credentials, reason) => {
  await using server = await startServer({ auth: { users: [{ name: 'a', password: 'b' }] } });
  const url = server.addresses.http!;
  await expect(new ApiClient({ url, env, credentials }).get('/api/tables')).rejects.toThrow(reason);
  await expect(connectOverHttp(url, { credentials })).rejects.toThrow(reason);
});

test('an outage of the cluster is logged once, and so is its end', async () => {
  const messages: string[] = [];
  const logger = pino(
    {},
    { write: (line) => messages.push((JSON.parse(line) as { msg: string }).msg) },
  );
  const due = new Set<() => void>();
  const after = (_: number, task: () => void) => {
    due.add(task);
    return { cancel: () => void due.delete(task) };
  };
  const outcomes = [true, false, false, false, true, true];
  const probe = () =>
    outcomes.shift() === true
      ? Promise.resolve()
      : Promise.reject(new ConnectionException('refused'));
  const stop = watchCluster(probe, { env: { ...env, timers: { ...env.timers, after } }, logger });
  while (outcomes.length > 0) {
    const [task] = due;
    due.delete(task!);
    task!();
    await new Promise(setImmediate);
  }
  stop();
  expect(messages).toEqual(['the cluster is unreachable', 'the cluster is reachable again']);
  expect(due.size).toBe(0);
});

test.each([
  ['/usr/local/bin/cellar', 1],
  ['/usr/bin/nohup', 0],
])('two hangups of a process that %s started ask for %i stops', (program, count) => {
  vi.stubEnv('_', program);
  onTestFinished(() => void vi.unstubAllEnvs());
  const stop = vi.fn();
  onTestFinished(onHangup(stop));
  const listener = process.listeners('SIGHUP').at(-1)!;
  listener('SIGHUP');
  listener('SIGHUP');
  expect(stop).toHaveBeenCalledTimes(count);
});
