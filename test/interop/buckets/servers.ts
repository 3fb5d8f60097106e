/** SeaweedFS and Garage from conda-forge, on loopback, with made-up keys and one bucket. */
import { execFileSync, spawn } from 'node:child_process';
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

/** Starts a server until the end of the test, and makes it the endpoint. It honors conditions. */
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
  args.push('-master.volumeSizeLimitMB=64', '-volume.max=50', '-volume.minFreeSpace=0');
  args.push('-s3', `-s3.config=${dir}/s3.json`, `-s3.port=${port}`, '-s3.port.iceberg=0');
  for (const name of ['master', 'volume', 'filer', 's3']) {
    if (name !== 's3') args.push(`-${name}.port=${await freePort()}`);
    args.push(`-${name}.port.grpc=${await freePort()}`);
  }
  useEndpoint(port);
  run(condaProgram('seaweedfs=4.18', 'weed'), args, dir);
  const s3 = new S3({
    endpoint: `http://127.0.0.1:${port}`,
    region: 'us-east-1',
    credentials: { ...KEYS },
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
