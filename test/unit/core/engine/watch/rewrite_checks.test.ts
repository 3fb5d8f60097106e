/** The rewrites that await their check keep a bounded number of files on disk. */
import { expect, test, vi } from 'vitest';
import { SILENT } from '../../../../../src/core/engine/logger.ts';
import { RewriteChecks } from '../../../../../src/core/engine/watch/rewrite_checks.ts';
import { memoryEnv } from '../../../../../src/io/index.ts';

test('a rewrite beyond 1,024 waiting ones resets the watches, and holds no file', async () => {
  const [hold, released, reset] = [vi.fn(), vi.fn(), vi.fn()];
  const checks = new RewriteChecks({
    env: memoryEnv(),
    logger: SILENT,
    readPoint: { whenAllApplied: () => null },
    running: new Set(),
    // Without a watch, a check ends before it reads its file.
    watches: { size: 0 },
    onChanged: vi.fn(),
    reset,
  } as never);
  const add = () =>
    checks.add({
      file: { hold, released },
      hasHistory: () => true,
      suspects: () => 'all',
    } as never);
  for (let i = 0; i < 1024; i++) add();
  expect(reset).not.toHaveBeenCalled();
  add();
  expect(reset).toHaveBeenCalledOnce();
  expect(hold).toHaveBeenCalledTimes(1024);

  await checks.settled;
  expect(released).toHaveBeenCalledTimes(1024);
  add();
  expect(hold).toHaveBeenCalledTimes(1025);
  await checks.settled;
});
