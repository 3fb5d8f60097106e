/**
 * Times a full backup to a MinIO on loopback and its restore, beside `rclone copy` of the same files.
 * It installs both with micromamba.
 *
 *     npm run bench -- bucket [--mb 500] [--rounds 3] [--save]
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { BUCKET, KEYS, condaProgram, startMinio } from '../../../test/interop/buckets/minio.ts';
import { ROOT } from '../../harness/common/peers.ts';
import { formatRatio, spreadOf } from '../../harness/common/stats.ts';
import { formatFigure } from '../../harness/report/figures.ts';
import { beginRun, record } from '../../harness/report/record.ts';
import { markdown } from '../../harness/report/tables.ts';
import type { Measured } from './child.ts';

interface Round extends Measured {
  readonly rcloneMs: number;
}

const { values: flags } = parseArgs({
  options: {
    mb: { type: 'string', default: '500' },
    rounds: { type: 'string', default: '3' },
    save: { type: 'boolean', default: false },
  },
});
const RCLONE = '1.73.3';
const begun = beginRun({ rclone: RCLONE });
const program = condaProgram(`rclone=${RCLONE}`, 'rclone');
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
    run(process.execPath, [...process.execArgv, `${import.meta.dirname}/child.ts`, ...args]).output,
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
const rows = Object.entries(steps).map(([step, rounds]) => [
  step,
  formatFigure(median(rounds.map(({ ms }) => ms)) / 1000),
  formatFigure(median(rounds.map(({ rcloneMs }) => rcloneMs)) / 1000),
  formatRatio(median(rounds.map(({ ms, rcloneMs }) => rcloneMs / ms))),
  formatFigure(Math.max(...rounds.map(({ extraBytes }) => extraBytes)) / 1e6),
]);
const size = `${flags.mb} MB, medians of ${flags.rounds} rounds`;
const head = [size, 'Cellar (s)', 'rclone (s)', 'ratio', 'extra memory of Cellar (MB)'];
record('bucket', begun, markdown(head, rows), flags.save);
