import { defineConfig } from 'vitest/config';
import { LONG } from './test/long.ts';
import { bindImports } from './test/support/bind_imports.ts';

/**
 * Tests run much code briefly, and with its defaults V8's optimizer takes a quarter of their
 * processor time. This flag makes it do less.
 */
const V8_FLAGS = ['--max-inlined-bytecode-size-cumulative=100'];

export default defineConfig({
  plugins: [bindImports()],
  test: {
    // The folders in test/ are the tiers of docs/contributing.md; `--dir` selects one.
    include: process.env['CELLAR_LONG'] === 'only' ? LONG : ['**/*.test.ts'],
    ...(process.env['CELLAR_LONG'] === 'off' && { exclude: LONG }),
    dir: 'test',
    // Threads take no V8 flags, and a thread that starts a process copies the page tables of all.
    pool: 'forks',
    execArgv: V8_FLAGS,
    // Node parses these certificates at each start. Only npm needs them.
    env: {
      NODE_EXTRA_CA_CERTS: '',
      CELLAR_NPM_CA_CERTS: process.env['NODE_EXTRA_CA_CERTS'] ?? '',
    },
    setupFiles: ['test/support/setup.ts'],
    // The test files of a worker share their modules and compiled code, so `vi.mock` is unreliable.
    isolate: false,
    // By default one core is left for the watcher, which is half of a small machine.
    maxWorkers: '100%',
    // Each run would otherwise transform all of src again.
    fsModuleCache: true,
    // Some tests assert on the calls that a hook has made, or has not.
    clearMocks: false,
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
});
