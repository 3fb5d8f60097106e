/** A MinIO from conda-forge on loopback, with made-up keys and one bucket. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { S3 } from '@aws-sdk/client-s3';

export const BUCKET = 'cellar';
export const KEYS = { accessKeyId: 'made-up-id', secretAccessKey: 'made-up-secret' };

/** Installs a package of conda-forge below `build/` unless it is there, and returns its program. */
export function condaProgram(spec: string, name: string): string {
  const prefix = path.resolve('build/conda', name);
  if (!existsSync(`${prefix}/bin/${name}`)) {
    const from = ['--override-channels', '--channel', 'conda-forge', spec];
    execFileSync('micromamba', ['create', '-qy', '--prefix', prefix, ...from]);
  }
  return `${prefix}/bin/${name}`;
}

/** Points this process and its children at a port of loopback, and hides the user's own AWS setup. */
export function useEndpoint(port: number): void {
  for (const name of Object.keys(process.env))
    if (name.startsWith('AWS_')) delete process.env[name];
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${port}`,
    AWS_ACCESS_KEY_ID: KEYS.accessKeyId,
    AWS_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
  });
}

/** Returns a port of loopback on which nothing listens. */
export async function freePort(): Promise<number> {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address() as AddressInfo;
  await once(probe.close(), 'close');
  return port;
}

export interface Minio {
  readonly port: number;
  /** A client that bypasses any proxy. */
  readonly s3: S3;
  readonly stop: () => Promise<void>;
}

/** Starts a server with its files in `dir`, and makes it the endpoint. */
export async function startMinio(dir: string): Promise<Minio> {
  const program = condaProgram('minio-server=2025.01.20', 'minio');
  const port = await freePort();
  useEndpoint(port);
  const server = spawn(program, ['server', `${dir}/data`, '--address', `127.0.0.1:${port}`], {
    stdio: 'ignore',
    env: {
      HOME: dir,
      MINIO_ROOT_USER: KEYS.accessKeyId,
      MINIO_ROOT_PASSWORD: KEYS.secretAccessKey,
      MINIO_UPDATE: 'off',
      MINIO_BROWSER: 'off',
    },
  });
  const exited = once(server, 'exit');
  const stop = async (): Promise<void> => {
    server.kill('SIGKILL');
    await exited;
  };
  const endpoint = `http://127.0.0.1:${port}`;
  const s3 = new S3({ endpoint, region: 'us-east-1', credentials: { ...KEYS } });
  for (let attempts = 1; ; attempts++) {
    try {
      await s3.createBucket({ Bucket: BUCKET });
      return { port, s3, stop };
    } catch (error) {
      await (attempts < 200 ? sleep(200) : stop());
      if (attempts === 200) throw error;
    }
  }
}
