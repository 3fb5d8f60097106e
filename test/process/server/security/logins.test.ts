/** Commands beside a server with users: each refusal names its own remedy, and that remedy works. */
import { chmodSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { connect } from '../../../../src/client/index.ts';
import { runCommand } from '../../../support/beside.ts';
import { ROOT } from '../../../support/pages.ts';
import { scratchFolder, serve, start } from '../../../support/processes.ts';
import { makeCertificates } from '../../../support/security.ts';

const USERS = [
  { name: 'root', password: 'pw', admin: true },
  { name: 'joe', password: 'jp' },
];

/** Serves the folder `db`, whose table `t` has the value `salary`. */
async function served() {
  const cwd = scratchFolder();
  const config = `${cwd}/c.json`;
  writeFileSync(config, JSON.stringify({ http: { users: USERS } }));
  const { url, address } = await serve(`${cwd}/db`, '--config', config);
  await using db = await connect(url, { credentials: { user: 'root', password: 'pw' } });
  await db.admin.createTable({ name: 't', families: ['f'] });
  await db.table('t').put('r', { 'f:q': 'salary' });
  const run = (line: string) => runCommand(cwd, line);
  const refusal = async (line: string, status: number = 1): Promise<string> => {
    const ran = await run(line);
    expect(ran.status, line).toBe(status);
    return ran.stderr;
  };
  return { cwd, config, url, address, run, refusal };
}

test('a command with --data is told of the server and of the flags', async () => {
  const { run, refusal } = await served();
  for (const line of [
    'backup create b',
    'get t r',
    'export t e',
    'check',
    'put t r f:q v',
    'tso',
  ]) {
    expect(await refusal(`${line} --data db`), line).toMatch(
      /a server holds db: .*are missing\. Pass .*--user .*--token .*CELLAR_USER or CELLAR_TOKEN\n$/,
    );
    expect((await run(`${line} --data db --user root:pw`)).status, line).toBe(0);
  }
});

test('a user who is no administrator is sent to the RPC port', async () => {
  const { url, run, refusal } = await served();
  for (const line of ['get t r', 'put t r f:q v']) {
    expect(await refusal(`${line} --data db --user joe:jp`)).toContain('--server hbase+rpc://');
    expect((await run(`${line} --server ${url} --user joe:jp`)).status).toBe(0);
  }
});

test('a wrong password or token gets no advice to open the server', async () => {
  const { url, address, refusal } = await served();
  expect(await refusal('get t r --data db --user root:x')).toMatch(/wrong\. Correct --user/);
  expect(await refusal(`list --server http://${address} --token x`)).toMatch(
    /^AuthenticationException: http.*the token is wrong\. Correct --token or CELLAR_TOKEN\n$/,
  );
  expect(await refusal(`get t r --server ${url} --user root:x`)).toMatch(
    /password is wrong: change .* --token of a command\n$/,
  );
  const credentials = { user: 'root', password: 'x' };
  await using native = await connect(url, { native: true, credentials });
  await expect(native.table('t').get('r')).rejects.toThrow(
    /wrong: change the option credentials of connect$/,
  );
});

test('push and pull are not told to log in to the cluster', async () => {
  const { url, run, refusal } = await served();
  await run('create u f --data p');
  for (const line of [`pull ${url}`, `pull ${url} --start [1]`, `push ${url}`]) {
    const text = await refusal(`${line} --data p --user root:pw`);
    expect(text, line).toMatch(/cannot send one: .*--trust-network.*who can connect\n$/);
    expect(text, line).not.toContain('--user');
  }
});

test('a gateway does not lend its login without a guard', async () => {
  const { cwd, config, url, refusal } = await served();
  makeCertificates(cwd);
  for (const login of [
    '--user joe:jp',
    '--token x',
    '--tls-cert client.crt --tls-key client.key',
    '--kerberos',
  ]) {
    expect(await refusal(`gateway ${url} --rest-port 0 ${login}`, 2)).toMatch(
      /the gateway's login.*--config.*--listen-tls-client-ca.*--trust-network/,
    );
  }
  // A name alone is no login, so the server is the one that refuses.
  expect(await refusal(`gateway ${url} --rest-port 0 --user joe`)).toContain('password is wrong');
  const rowAt = async (...flags: string[]): Promise<string> => {
    const gateway = start(
      'gateway',
      url,
      '--rest-port',
      '0',
      '--user',
      'joe:jp',
      '--json',
      ...flags,
    );
    return `${(await gateway.json()).rest}/t/r/f:q`;
  };
  const accept = 'application/octet-stream';
  const guarded = await rowAt('--config', config);
  expect((await fetch(guarded, { headers: { accept } })).status).toBe(401);
  const headers = { accept, authorization: `Basic ${btoa('joe:jp')}` };
  expect(await (await fetch(guarded, { headers })).text()).toBe('salary');
  const trusting = await rowAt('--trust-network');
  expect(await (await fetch(trusting, { headers: { accept } })).text()).toBe('salary');
}, 60_000);

// The other user must be able to read this checkout.
test.runIf(process.geteuid?.() === 0 && !ROOT.startsWith('/root/'))(
  'another user is told that a new store is closed to it',
  async () => {
    const cwd = scratchFolder();
    chmodSync(cwd, 0o755);
    await runCommand(cwd, 'create t f --data db');
    const ran = await runCommand(cwd, 'scan t --data db', { uid: 65_534, gid: 65_534 });
    expect([ran.status, ran.stderr]).toEqual([
      1,
      expect.stringMatching(/may not read a folder.*owner/),
    ]);
  },
);
