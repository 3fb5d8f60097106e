/** SeaweedFS and Garage from conda-forge, and Debian's Ceph, on loopback, with made-up keys and one bucket. */
import { execFileSync, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { S3 } from '@aws-sdk/client-s3';
import { expect, onTestFinished, vi } from 'vitest';
import { kill } from '../../support/processes.ts';
import { BUCKET, KEYS, condaProgram, freePort, useEndpoint } from './minio.ts';

const PATIENT = { timeout: 120_000, interval: 300 };

function run(program: string, args: string[], dir: string) {
  const env = { HOME: dir, AWS_EC2_METADATA_DISABLED: 'true' };
  const server = spawn(program, args, { cwd: dir, stdio: 'ignore', env });
  onTestFinished(() => kill(server));
}

/** Starts a server until the end of the test, makes it the endpoint, and returns its port. */
export async function startSeaweed(dir: string) {
  mkdirSync(dir);
  const credentials = [{ accessKey: KEYS.accessKeyId, secretKey: KEYS.secretAccessKey }];
  const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
  writeFileSync(`${dir}/s3.json`, JSON.stringify({ identities }));
  const port = await freePort();
  const args = [
    'server',
    `-dir=${dir}`,
    '-ip=127.0.0.1',
    '-ip.bind=127.0.0.1',
    '-s3.ip.bind=127.0.0.1',
    '-master.telemetry=false',
  ];
  args.push('-master.volumeSizeLimitMB=64', '-volume.max=200', '-volume.minFreeSpace=0');
  args.push('-s3', `-s3.config=${dir}/s3.json`, `-s3.port=${port}`, '-s3.port.iceberg=0');
  for (const name of ['master', 'volume', 'filer', 's3']) {
    if (name !== 's3') args.push(`-${name}.port=${await freePort()}`);
    args.push(`-${name}.port.grpc=${await freePort()}`);
  }
  useEndpoint(port);
  run(condaProgram('seaweedfs=4.18', 'weed'), args, dir);
  await createBucket(port);
  return port;
}

async function createBucket(port: number) {
  const s3 = new S3({
    endpoint: `http://127.0.0.1:${port}`,
    region: 'us-east-1',
    credentials: { ...KEYS },
    requestChecksumCalculation: 'WHEN_REQUIRED',
  });
  await vi.waitFor(() => s3.createBucket({ Bucket: BUCKET }), PATIENT);
  await vi.waitFor(
    () => s3.putObject({ Bucket: BUCKET, Key: 'ready', Body: 'x'.repeat(4096) }),
    PATIENT,
  );
}

/** As `startSeaweed`. Garage ignores conditions. */
export async function startGarage(dir: string) {
  mkdirSync(dir);
  const [port, rpc] = [await freePort(), await freePort()];
  const config = `metadata_dir = "${dir}/meta"
data_dir = "${dir}/data"
db_engine = "sqlite"
replication_factor = 1
rpc_bind_addr = "127.0.0.1:${rpc}"
rpc_public_addr = "127.0.0.1:${rpc}"
rpc_secret = "${'1'.repeat(64)}"
[s3_api]
s3_region = "us-east-1"
api_bind_addr = "127.0.0.1:${port}"
`;
  writeFileSync(`${dir}/garage.toml`, config);
  const program = condaProgram('garage=2.2.0', 'garage');
  const garage = (line: string) =>
    execFileSync(program, ['-c', `${dir}/garage.toml`, ...line.split(' ')], {
      encoding: 'utf8',
      stdio: 'pipe',
    });
  useEndpoint(port);
  run(program, ['-c', `${dir}/garage.toml`, 'server'], dir);
  await vi.waitFor(() => garage('status'), PATIENT);
  garage(`layout assign -z one -c 1G ${garage('node id -q').split('@')[0]}`);
  garage('layout apply --version 1');
  // Garage takes keys of this form only.
  const [id, secret] = [`GK${'0'.repeat(24)}`, '2'.repeat(64)];
  garage(`key import --yes ${id} ${secret}`);
  garage(`bucket create ${BUCKET}`);
  expect(garage(`bucket allow --read --write ${BUCKET} --key ${id}`)).toContain(id);
  Object.assign(process.env, { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret });
}

/** As `startSeaweed`: a monitor, one OSD in memory, and the gateway. It wants ETags without quotes. */
export async function startCeph(dir: string) {
  for (const name of ['mon', 'osd']) mkdirSync(`${dir}/${name}`, { recursive: true });
  const [port, monitor] = [await freePort(), `[v2:127.0.0.1:${await freePort()}]`];
  const [cluster, osd] = [randomUUID(), randomUUID()];
  const config = `[global]
fsid = ${cluster}
mon host = ${monitor}
ms bind msgr1 = false
ms mon client mode = crc
auth cluster required = none
auth service required = none
auth client required = none
run dir = ${dir}
crash dir = ${dir}
log file = ${dir}/$name.log
mon cluster log file = ${dir}/cluster.log
mon data = ${dir}/mon
mon data avail crit = 0
osd pool default size = 1
osd pool default pg num = 4
osd crush chooseleaf type = 0
rgw data = ${dir}
# With Nagle's algorithm, the body of each small response waits 40 ms for a delayed ACK.
rgw frontends = beast endpoint=127.0.0.1:${port} tcp_nodelay=1
[osd]
public addr = 127.0.0.1
cluster addr = 127.0.0.1
osd data = ${dir}/osd
osd objectstore = memstore
`;
  writeFileSync(`${dir}/ceph.conf`, config);
  const argsOf = (line: string) => ['-c', `${dir}/ceph.conf`, ...line.split(' ')];
  const call = (program: string, line: string) =>
    execFileSync(program, argsOf(line), { stdio: 'pipe', timeout: PATIENT.timeout });
  useEndpoint(port);
  call('monmaptool', `--create --fsid ${cluster} --addv a ${monitor} ${dir}/monmap`);
  call('ceph-mon', `-i a --mkfs --monmap ${dir}/monmap`);
  run('ceph-mon', argsOf('-i a -f'), dir);
  call('ceph', `osd new ${osd}`);
  call('ceph-osd', `-i 0 --mkfs --osd-uuid ${osd}`);
  run('ceph-osd', argsOf('-i 0 -f'), dir);
  const keys = `--access-key ${KEYS.accessKeyId} --secret ${KEYS.secretAccessKey}`;
  call('radosgw-admin', `user create --uid test --display-name test ${keys}`);
  run('radosgw', argsOf('-f'), dir);
  await createBucket(port);
}
