import { defineConfig } from 'vitest/config';

/** Each is a folder of `test/`. `npm test` runs all but `process`; see docs/contributing.md. */
const TIERS = ['unit', 'model', 'release', 'process'];

export default defineConfig({
  test: {
    projects: TIERS.map((name) => ({
      extends: true,
      test: { name, include: [`test/${name}/**/*.test.ts`] },
    })),
    // The threads pool starts in a third of the time of forks and the suites share nothing.
    pool: 'threads',
    // No module keeps state, so suites need no copies of them: loading them for each took half of the time.
    isolate: false,
    // Every core: by default one is left for the watcher, which half of a small machine is too much for.
    maxWorkers: '100%',
    // Each run would otherwise transform all of src again.
    experimental: { fsModuleCache: true },
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
});
