/** Password hashes, the config file's users, the RPC tunnel and pages of other origins. */
import { describe, expect, test } from 'vitest';
import { readConfig } from '../../../../src/cli/server/config_file.ts';
import { connect, connectOverHttp } from '../../../../src/client/index.ts';
import { Authenticator } from '../../../../src/server/http/api/index.ts';
import { startServer } from '../../../../src/server/index.ts';
import { CliHarness } from '../../../support/cli.ts';
import { serverWithTable } from '../../../support/security.ts';

const basic = (login: string): string => `Basic ${Buffer.from(login).toString('base64')}`;
const unpadded = (bytes: Buffer): string => bytes.toString('base64').replace(/=+$/, '');

/** RFC 7914, section 12: the first 32 bytes of the key for "pleaseletmein". */
const RFC_HASH = `$scrypt$ln=14,r=8,p=1$${unpadded(Buffer.from('SodiumChloride'))}$${unpadded(
  Buffer.from('7023bdcb3afd7348461c06cd81fd38ebfda8fbba904f8e3ea9b543f6545da1f2', 'hex'),
)}`;

describe('password hashes', () => {
  test('only the right name with the right password passes, also the second time', async () => {
    const users = new Authenticator({ users: [{ name: 'ann', passwordHash: RFC_HASH }] });
    const logins = ['ann:wrong', 'bob:pleaseletmein', `ann:${RFC_HASH}`, 'ann:pleaseletmein'];
    const expected = [null, null, null, { name: 'ann', isAdmin: false }];
    for (let round = 0; round < 2; round++) {
      const callers = await Promise.all(logins.map((login) => users.authenticate(basic(login))));
      expect(callers).toEqual(expected);
    }
  });

  test('a flood of guesses is refused, and a known login does not wait for it', async () => {
    const cheap = RFC_HASH.replace('ln=14', 'ln=1');
    const users = new Authenticator({
      users: [
        { name: 'ann', passwordHash: cheap },
        { name: 'bob', password: 'b' },
      ],
    });
    const guesses = Array.from({ length: 70 }, (_, i) => users.authenticate(basic(`ann:${i}`)));
    const outcomes = Promise.allSettled(guesses);
    expect(await users.authenticate(basic('bob:b'))).toMatchObject({ name: 'bob' });
    expect((await outcomes).filter(({ status }) => status === 'rejected')).toHaveLength(6);
  });

  test("hash-password's output in the config file lets the user in", async () => {
    const cli = new CliHarness();
    const { stdout } = await cli.run(['hash-password'], { stdin: 'pä:ss\r\n' });
    const users = [{ name: 'ann', password_hash: stdout.trim() }];
    await cli.writeFile('c.json', JSON.stringify({ http: { users } }));
    const { api } = await readConfig({ env: cli.env, variables: {}, file: 'c.json' });
    const { addresses } = await serverWithTable({ http: { port: 0, api } });
    const headers = { authorization: basic('ann:pä:ss') };
    expect((await fetch(`${addresses.http}/api/tables`, { headers })).status).toBe(200);
    expect((await fetch(`${addresses.http}/api/tables`)).status).toBe(401);
    expect(await cli.run(['hash-password'])).toMatchObject({ status: 2 });
  });
});

test.each([
  ['{"http":{"user":[{"name":"a","password":"hunter2"}]}}', /http has the unknown key user; did/],
  ['{"htp":{"users":[{"name":"a","password":"hunter2"}]}}', /unknown setting htp/],
  ['{"http":{"users":[{"name":"a","password":"hunter2","admn":true}]}}', /users\[0\].* key admn/],
  ['{"http":{"tokens":[{"name":"a","token":"hunter2","role":1}]}}', /tokens\[0\].* key role/],
  ['{"http":{"users":["a:hunter2"]}}', /users\[0\] must be an object/],
  ['{"http":[{"name":"a","password":"hunter2"}]}', /http must be an object/],
  ['{"http":{"users":[{"name":"a","password":["hunter2"]}]}}', /password must be a string/],
  ['{"http":{"users":[{"name":"a","password_hash":"hunter2"}]}}', /password_hash is malformed/],
  ['{"http":{"users":[{"name":"a"}]}}', /a name and a password/],
  ['{"http":{"tso_master_url":"http://a:hunter2@host"}}', /takes no user or password/],
  ['{"http":\n  {"password":hunter2}}', /line 2, column 15$/],
  ['{"a":"hunter2",}', /line 1, column 16$/],
  ['{"a":"hunter2', /line 1, column 14$/],
])('the config %s is refused without its secret', async (text, message) => {
  const cli = new CliHarness();
  await cli.writeFile('c.json', text);
  const reading = readConfig({ env: cli.env, variables: {}, file: 'c.json' });
  await expect(reading).rejects.toThrow(message);
  await expect(reading).rejects.not.toThrow(/hunter2/);
});

test.each([
  'list --server http://a:hunter2@127.0.0.1:1',
  'list --data http://a:hunter2@127.0.0.1:1',
  'tso serve hbase+rpc://a:hunter2@127.0.0.1:1',
  'list --usr=a:hunter2',
  'hash-password hunter2',
])('%s is refused without its secret', async (command) => {
  const { status, stderr } = await new CliHarness().run(command.split(' '));
  expect([status, stderr]).toEqual([2, expect.not.stringContaining('hunter2')]);
});

test('options that would leave the server open or show a password are refused', async () => {
  const auth = { user: [{ name: 'a', password: 'b' }] } as never;
  await expect(startServer({ auth })).rejects.toThrow(/did you mean 'users'/);
  const credentials = 'a:hunter2' as never;
  await expect(connect('hbase+rpc://127.0.0.1:1', { credentials })).rejects.toThrow(/ token }$/);
});

test('the HTTP port carries RPC only if RPC is on or the tunnel is asked for', async () => {
  const closed = await serverWithTable({ http: { port: 0 } });
  await expect(connectOverHttp(closed.addresses.http!, {})).rejects.toThrow(/RPC, which is off/);
  for (const options of [{ http: { port: 0, rpcTunnel: true } }, { port: 0 }]) {
    const { addresses } = await serverWithTable(options);
    await using remote = await connectOverHttp(addresses.http!, {});
    expect(await remote.admin.listTables()).toEqual(['t']);
  }
});

test("another origin's page cannot change anything with a browser's cached login", async () => {
  const users = [{ name: 'root', password: 'a', admin: true }];
  const tokens = [{ name: 'page', token: 'x', admin: true }];
  const { addresses } = await serverWithTable({ http: { port: 0 }, auth: { users, tokens } });
  const post = async (path: string, headers: Record<string, string>): Promise<number> => {
    const response = await fetch(`${addresses.http}${path}`, {
      method: 'POST',
      headers: { authorization: basic('root:a'), ...headers },
    });
    await response.text();
    return response.status;
  };
  const origin = 'http://other.example';
  const document = await (await fetch(`${addresses.http}/api/openapi.json`)).json();
  const { paths } = document as { paths: Record<string, object> };
  const routes = Object.keys(paths).filter((path) => 'post' in paths[path]!);
  expect(routes.length).toBeGreaterThan(15);
  for (const route of routes) expect(await post(route, { origin }), route).toBe(403);
  expect(await post('/api/tso', { origin: 'null' })).toBe(403);
  expect(await post('/api/tso', { origin: addresses.http! })).toBe(200);
  expect(await post('/api/tso', { origin, 'sec-fetch-site': 'same-origin' })).toBe(200);
  expect(await post('/api/tso', { origin, authorization: 'Bearer x' })).toBe(200);
});

test('a listener beyond loopback is exposed only on a trusted network', async () => {
  const ports = { rpc: { port: 0 }, http: { port: 0 } };
  const auth = { tokens: [{ name: 'a', token: 'x' }] };
  expect((await serverWithTable(ports)).exposed).toEqual([]);
  expect((await serverWithTable({ ...ports, host: '0.0.0.0', auth })).exposed).toEqual([]);
  const trusted = { ...ports, host: '0.0.0.0', trustNetwork: true };
  expect((await serverWithTable(trusted)).exposed).toHaveLength(2);
  const { exposed, addresses } = await serverWithTable({ ...trusted, auth });
  expect(exposed).toEqual([addresses.rpc]);
});
