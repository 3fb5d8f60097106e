/**
 * The entry point of a worker thread, which only `WorkerPool` starts, from the built output. It
 * loads the jobs from their bundle if the build has made one (scripts/bundle.mjs), which saves two
 * thirds of the time. Otherwise it loads their modules.
 */
import { fileURLToPath } from 'node:url';
import { hasModules, runCompiled } from './compiled_program.ts';
import type { WorkerOptions } from './worker_jobs.ts';

/** What the file of jobs exports. */
interface JobsBundle {
  readonly serveJobs: (options: WorkerOptions) => void;
  /** By the modules' paths below the bundle's root. */
  readonly modules: Readonly<Record<string, object>>;
}

const root = new URL('../', import.meta.url);
const bundle =
  process.env['CELLAR_BUNDLE'] === 'off' && hasModules()
    ? null
    : runCompiled(fileURLToPath(new URL('bundle/jobs.cjs', root)));
if (bundle === null) {
  const { serveJobs } = await import('./worker_jobs.ts');
  serveJobs();
} else {
  const { serveJobs, modules } = bundle.exports as JobsBundle;
  const byUrl = Object.entries(modules).map(
    ([path, module]) => [new URL(path, root).href, module] as const,
  );
  // Threads are stopped without notice, so what the first job has compiled is kept after it.
  serveJobs({ modules: new Map(byUrl), onAnswered: () => bundle.keepCode(1) });
}
