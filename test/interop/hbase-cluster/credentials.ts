/** Certificates and a Kerberos realm for a test cluster, made with openssl, keytool and MIT's KDC. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { withLibraries } from './libraries.ts';

const PASSWORD = 'password';
const REALM = 'CELLAR.TEST';

/**
 * Writes `NAME.pem` and `NAME.key` for `ca`, for `server` and `client`, which it has signed, and for
 * the self-signed `stranger`. Returns the settings with which a cluster offers TLS.
 */
export function makeCertificates(folder: string): string[] {
  const run = (line: string): void => {
    const [program, ...args] = line.split(' ');
    execFileSync(program!, args, { cwd: folder, stdio: 'pipe' });
  };
  const request = (name: string): string =>
    `openssl req -x509 -newkey rsa:2048 -nodes -days 2 -subj /CN=${name} -keyout ${name}.key -out ${name}.pem`;
  // HBase also checks a client's certificate against the client's address.
  const local = '-addext subjectAltName=DNS:localhost,IP:127.0.0.1';
  run(request('ca'));
  run(`${request('stranger')} ${local}`);
  for (const name of ['server', 'client'])
    run(`${request(name)} ${local} -CA ca.pem -CAkey ca.key`);
  run(
    `openssl pkcs12 -export -in server.pem -inkey server.key -out keys.p12 -passout pass:${PASSWORD}`,
  );
  run(`keytool -importcert -noprompt -file ca.pem -keystore trust.p12 -storepass ${PASSWORD}`);
  return [
    'hbase.server.netty.tls.enabled=true',
    `hbase.rpc.tls.keystore.location=${folder}/keys.p12`,
    `hbase.rpc.tls.keystore.password=${PASSWORD}`,
    `hbase.rpc.tls.truststore.location=${folder}/trust.p12`,
    `hbase.rpc.tls.truststore.password=${PASSWORD}`,
  ];
}

/** Starts a KDC on a loopback port. `kinit` takes a ticket for `alice`. */
export async function startRealm(folder: string) {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const address = `127.0.0.1:${(probe.address() as AddressInfo).port}`;
  probe.close();
  const config = `${folder}/krb5.conf`;
  writeFileSync(
    config,
    `[libdefaults]
      default_realm = ${REALM}
      dns_lookup_kdc = false
      dns_lookup_realm = false
      dns_canonicalize_hostname = false
      rdns = false
    [kdcdefaults]
      kdc_listen = ${address}
      kdc_tcp_listen = ${address}
    [realms]
      ${REALM} = {
        kdc = ${address}
        database_name = ${folder}/principals
        key_stash_file = ${folder}/stash
      }
    `.replaceAll(/^ +/gm, ''),
  );
  const variables = {
    KRB5_CONFIG: config,
    KRB5_KDC_PROFILE: config,
    KRB5CCNAME: `FILE:${folder}/tickets`,
  };
  const env = { ...process.env, ...variables, PATH: `${process.env['PATH']}:/usr/sbin` };
  const run = (program: string, ...args: string[]): void =>
    void execFileSync(program, args, { env, stdio: 'pipe' });
  const keytab = `${folder}/keytab`;
  run('kdb5_util', 'create', '-s', '-P', PASSWORD);
  for (const name of ['hbase/localhost', 'alice']) {
    run('kadmin.local', 'addprinc', '-randkey', name);
    run('kadmin.local', 'ktadd', '-k', keytab, name);
  }
  const kdc = spawn('krb5kdc', ['-n'], { env, stdio: 'ignore' });
  const principal = `hbase/localhost@${REALM}`;
  return {
    variables,
    javaOptions: `-Djava.security.krb5.conf=${config}`,
    settings: [
      'hadoop.security.authentication=kerberos',
      'hbase.security.authentication=kerberos',
      `hbase.master.kerberos.principal=${principal}`,
      `hbase.regionserver.kerberos.principal=${principal}`,
      `hbase.client.keytab.principal=${principal}`,
      ...['master', 'regionserver', 'client'].map((role) => `hbase.${role}.keytab.file=${keytab}`),
    ],
    kinit: () => run('kinit', '-k', '-t', keytab, 'alice'),
    stop: () => void kdc.kill('SIGKILL'),
  };
}

/** Installs a copy of `dist` beside the package `kerberos`, built from source. Returns its command. */
export async function installWithKerberos(folder: string): Promise<string> {
  const nodeHome = path.resolve(process.execPath, '../..');
  const [modules] = await withLibraries(
    `modules=$(npm_with kerberos@8.0.0 --ignore-scripts)/node_modules; cd "$modules/kerberos"
    [ -f build/Release/kerberos.node ] || npm exec -c 'node-gyp rebuild --nodedir=${nodeHome}' >&2
    echo "$modules"`,
  );
  symlinkSync(modules!, `${folder}/node_modules`);
  for (const name of ['dist', 'package.json']) {
    cpSync(name, `${folder}/cellardb/${name}`, { recursive: true });
  }
  symlinkSync(path.resolve('node_modules'), `${folder}/cellardb/node_modules`);
  return `${folder}/cellardb/dist/cli/main.cjs`;
}
