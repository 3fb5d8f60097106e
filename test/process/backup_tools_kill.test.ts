/**
 * The short form of test/process/backup/backup_kill.mjs: a server of transfers by interactive and two-phase transactions, and the tools that export,
 * back up, restore, fork and read the past beside it, killed with SIGKILL. CELLAR_KILLS sets how often; the built output is what runs.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { expect, test } from 'vitest';

const KILLS = process.env['CELLAR_KILLS'] ?? '1';
const SCRIPT = path.resolve(import.meta.dirname, 'backup/backup_kill.mjs');

test('whatever comes out whole is the state of its moment', { timeout: 180_000 }, async () => {
  const child = spawn(process.execPath, [SCRIPT, '--kills', KILLS]);
  let text = '';
  child.stdout.on('data', (piece: Buffer) => (text += piece.toString()));
  child.stderr.on('data', (piece: Buffer) => (text += piece.toString()));
  const [status] = (await once(child, 'close')) as [number | null];
  expect([status, text]).toEqual([0, expect.stringContaining('had the right sum')]);
});
