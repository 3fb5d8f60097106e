/**
 * `npm run suite -- secure-cluster`: the command line on a cluster that requires TLS with client
 * certificates, and on one that requires Kerberos. It needs openssl, a C++ compiler, and Debian's
 * krb5-kdc, krb5-admin-server, krb5-user and libkrb5-dev.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startCluster } from './cluster.ts';
import type { Cluster } from './cluster.ts';
import { installWithKerberos, makeCertificates, startRealm } from './credentials.ts';

const CLI = path.resolve('dist/cli/main.cjs');
const TLS = '--tls-ca ca.pem --tls-cert client.pem --tls-key client.key';
const REGISTRIES = ['rpc', 'zk'] as const;
/** A refusal must come long before the three minutes for which an operation is retried. */
const COMMAND_TIMEOUT_MS = 60_000;

const folder = mkdtempSync(path.join(tmpdir(), 'cellar-secure-'));
const tlsSettings = makeCertificates(folder);
let cluster: Cluster;
afterAll(() => rmSync(folder, { recursive: true }));

interface Setup {
  readonly registry: (typeof REGISTRIES)[number];
  readonly cli?: string;
  readonly variables?: Readonly<Record<string, string>>;
}

/** Returns the exit status and what the command has printed. `URL` stands for the cluster's. */
function cellar(line: string, { registry, cli = CLI, variables }: Setup) {
  const url = `hbase+${registry}://${registry === 'zk' ? cluster.zookeeper : cluster.servers[0]}`;
  const args = [cli, ...line.replace('URL', url).split(' ')];
  const options = {
    cwd: folder,
    env: { ...process.env, ...variables },
    timeout: COMMAND_TIMEOUT_MS,
  };
  return new Promise<string>((resolve) => {
    const child = execFile(process.execPath, args, options, (_, stdout, stderr) =>
      resolve(`${child.exitCode} ${stdout}${stderr}`),
    );
  });
}

/** Uses the master, hbase:meta and a region, with a value that spans many TLS records. */
async function expectToWork(table: string, flags: string, setup: Setup) {
  const value = 'x'.repeat(100_000);
  const data = `--data ${table}`;
  expect(await cellar(`create ${table} f --server URL ${flags}`, setup)).toMatch(/^0 Created/);
  expect(await cellar(`put ${table} r f:a ${value} --server URL ${flags}`, setup)).toMatch(/^0 /);
  expect(await cellar(`pull URL --tables ${table} ${data} ${flags}`, setup)).toMatch(/^0 Pulled 1/);
  expect(await cellar(`get ${table} r --json ${data}`, setup)).toContain(value);
}

async function expectRefusal(flags: string, setup: Setup, cause: RegExp) {
  const printed = await cellar(`list --server URL ${flags}`.trim(), setup);
  console.info(printed.trim());
  expect(printed).toMatch(/^1 /);
  expect(printed).toMatch(cause);
}

describe('a cluster that requires TLS', () => {
  beforeAll(async () => {
    cluster = await startCluster(1, [
      ...tlsSettings,
      'hbase.server.netty.tls.supportplaintext=false',
      'hbase.client.netty.tls.enabled=true',
    ]);
    return () => cluster.close();
  });

  describe.each(REGISTRIES)('by hbase+%s', (registry) => {
    test('serves a client with a certificate', () =>
      expectToWork(`tls_${registry}`, TLS, { registry }));

    test.each([
      ['no TLS', '', /requires TLS/],
      ['no certificate', '--tls-ca ca.pem', /--tls-cert and --tls-key/],
      ['an unknown certificate', TLS.replaceAll('client', 'stranger'), /--tls-cert and --tls-key/],
      [
        'another authority',
        TLS.replace('ca.pem', 'stranger.pem'),
        /TLS with .* failed: .*certificate/,
      ],
    ])('names the cause for %s', (_, flags, cause) => expectRefusal(flags, { registry }, cause));
  });
});

describe('a cluster that requires Kerberos', () => {
  let user: Omit<Setup, 'registry'>;
  beforeAll(async () => {
    const cli = await installWithKerberos(folder);
    const realm = await startRealm(folder);
    user = { cli, variables: realm.variables };
    const variables = { ...realm.variables, CLUSTER_OPTIONS: realm.javaOptions };
    try {
      cluster = await startCluster(1, [...tlsSettings, ...realm.settings], variables);
      realm.kinit();
    } catch (error) {
      realm.stop();
      throw error;
    }
    return () => cluster.close().finally(realm.stop);
  });

  test('serves a client with a ticket over TLS', () =>
    expectToWork('both', `--kerberos ${TLS}`, { ...user, registry: 'rpc' }));

  test('names the missing package', () =>
    expectRefusal('--kerberos', { ...user, cli: CLI, registry: 'rpc' }, /npm install kerberos/));

  describe.each(REGISTRIES)('by hbase+%s', (registry) => {
    test('serves a client with a ticket', () =>
      expectToWork(`kerberos_${registry}`, '--kerberos', { ...user, registry }));

    test.each([
      ['no Kerberos', '', {}, /requires Kerberos/],
      ['no ticket', '--kerberos', { KRB5CCNAME: `FILE:${folder}/none` }, /No Kerberos credentials/],
      ['another service', '--kerberos-service other', {}, /not found in Kerberos database/],
    ])('names the cause for %s', (_, flags, more, cause) =>
      expectRefusal(flags, { ...user, registry, variables: { ...user.variables, ...more } }, cause),
    );
  });
});
