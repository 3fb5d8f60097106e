/**
 * Times a full backup to a MinIO on loopback and its restore, beside `rclone copy` of the same files.
 * `npm run bench -- bucket [--mb 2000] [--rounds 3]` writes bench/results/bucket.json.
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { BUCKET, KEYS, condaProgram, startMinio } from '../../../test/interop/buckets/minio.ts';
import { load, machine } from '../../harness/common/machine.ts';
import { ROOT, cellarVersion } from '../../harness/common/peers.ts';
import { spreadOf } from '../../harness/common/stats.ts';
import type { Measured } from './child.ts';

interface Round extends Measured {
  readonly rcloneMs: number;
}

const { values: flags } = parseArgs({
  options: { mb: { type: 'string', default: '2000' }, rounds: { type: 'string', default: '3' } },
});
const loadBefore = load();
const program = condaProgram('rclone=1.73.3', 'rclone');
const top = mkdtempSync(`${ROOT}/bench/peers/bucket-`);
const minio = await startMinio(`${top}/minio`);

/** Runs a program after the writes of the one before it have reached the disk. */
function run(file: string, args: string[], env = process.env): { ms: number; output: string } {
  execFileSync('sync', ['-f', top]);
  const startMs = performance.now();
  const output = execFileSync(file, args, { env, encoding: 'utf8' });
  return { ms: performance.now() - startMs, output };
}

const cellar = (...args: string[]): Measured =>
  JSON.parse(
    run(process.execPath, [`${import.meta.dirname}/child.js`, ...args]).output,
  ) as Measured;

const rclone = (...args: string[]): number =>
  run(program, ['--config', '/dev/null', '--quiet', ...args], {
    AWS_EC2_METADATA_DISABLED: 'true',
    HOME: top,
    RCLONE_S3_PROVIDER: 'Minio',
    RCLONE_S3_ENDPOINT: `http://127.0.0.1:${minio.port}`,
    RCLONE_S3_ACCESS_KEY_ID: KEYS.accessKeyId,
    RCLONE_S3_SECRET_ACCESS_KEY: KEYS.secretAccessKey,
  }).ms;

const steps: Record<'backup' | 'restore', Round[]> = { backup: [], restore: [] };
try {
  cellar('load', `${top}/store`, flags.mb);
  for (let round = 0; round < Number(flags.rounds); round++) {
    const [ours, theirs] = [`${BUCKET}/${round}/cellar`, `${BUCKET}/${round}/rclone`];
    const backup = cellar('backup', `${top}/store`, `s3://${ours}`);
    const restore = cellar('restore', `${top}/copy`, `s3://${ours}`);
    rmSync(`${top}/copy`, { recursive: true });
    steps.restore.push({ ...restore, rcloneMs: rclone('copy', `:s3:${ours}`, `${top}/copy`) });
    steps.backup.push({ ...backup, rcloneMs: rclone('copy', `${top}/copy`, `:s3:${theirs}`) });
    rmSync(`${top}/copy`, { recursive: true });
    rclone('delete', `:s3:${BUCKET}/${round}`);
  }
} finally {
  await minio.stop();
  rmSync(top, { recursive: true });
}

const median = (values: number[]): number => spreadOf(values).median;
const result = {
  cellar: cellarVersion(),
  machine: machine(),
  loadBefore,
  megabytes: Number(flags.mb),
  steps,
};
writeFileSync(`${ROOT}/bench/results/bucket.json`, `${JSON.stringify(result)}\n`);
console.table(
  Object.entries(steps).map(([step, rounds]) => ({
    step,
    seconds: (median(rounds.map(({ ms }) => ms)) / 1000).toFixed(1),
    "rclone's": (median(rounds.map(({ rcloneMs }) => rcloneMs)) / 1000).toFixed(1),
    'share of its rate': median(rounds.map(({ ms, rcloneMs }) => rcloneMs / ms)).toFixed(2),
    'extra MB': Math.round(Math.max(...rounds.map(({ extraBytes }) => extraBytes)) / 1e6),
  })),
);
