/** What an operator is told about a wrong port, a wrong password, a lost cluster and a hangup. */
import { pino } from 'pino';
import { expect, onTestFinished, test, vi } from 'vitest';
import { errorText } from '../../../../src/cli/runtime/output.ts';
import { onHangup } from '../../../../src/cli/runtime/hangup.ts';
import type { CliIo } from '../../../../src/cli/runtime/context.ts';
import { connectTo } from '../../../../src/cli/targets/connect_options.ts';
import { addLoginRemedy } from '../../../../src/cli/targets/login_remedy.ts';
import { connectOverHttp } from '../../../../src/client/http_tunnel.ts';
import { ConnectionException } from '../../../../src/client/index.ts';
import { ApiClient, ApiException } from '../../../../src/client/http/index.ts';
import { realEnv } from '../../../../src/io/index.ts';
import { watchCluster } from '../../../../src/server/gateway/cluster_watch.ts';
import { startServer } from '../../../../src/server/index.ts';
import { connectToCluster } from '../../../../src/tools/migration/index.ts';

const env = realEnv({ workersMax: 0 });
const IO = { env, variables: {} } as CliIo;
const failureOf = (call: Promise<unknown>) =>
  call.then(
    () => null,
    (error: Error) => error,
  );

test('a URL with the port of another protocol gets the right scheme', async () => {
  await using server = await startServer({ rpc: { port: 0 }, zookeeper: { port: 0 } });
  const { rpc, zookeeper } = server.addresses;
  const url = `hbase+rpc://${zookeeper}`;
  // Push and pull make their own connection, perhaps in a server.
  for (const connecting of [() => connectTo(url, {}, IO), () => connectToCluster(url, {})]) {
    expect(errorText(await failureOf(connecting()), false)).toContain(
      `pass --tls. If this is ZooKeeper's port, use hbase+zk://${zookeeper}`,
    );
  }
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

test("only a refusal for lack of an administrator's rights asks for that login", async () => {
  const users = [{ name: 'a', password: 'b' }];
  await using server = await startServer({ port: 0, auth: { users } });
  const url = server.addresses.http!;
  const credentials = { user: 'a', password: 'b' };
  const api = new ApiClient({ url, env, credentials });
  const textOf = async (call: Promise<unknown>): Promise<string> => {
    const error = await failureOf(call);
    addLoginRemedy(error, { user: 'a:b' }, null);
    return errorText(error, false);
  };
  const remedy = ". Pass an administrator's --user";
  expect(await textOf(api.get('/api/config'))).toContain(
    `FORBIDDEN: a is not an administrator${remedy}`,
  );
  expect(await textOf(api.get('/api/tso'))).toContain(`HTTP: a is not an administrator${remedy}`);
  expect(await textOf(connectOverHttp(url, { credentials }))).toContain(`is not one${remedy}`);
  const path = new ApiException(
    'AccessDeniedException',
    '/an administrator is not allowed',
    403,
    false,
  );
  expect(await textOf(Promise.reject(path))).not.toContain(remedy);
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
