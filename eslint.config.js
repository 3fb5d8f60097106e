import js from '@eslint/js';
import globals from 'globals';
import tseslint from 'typescript-eslint';

/** Scripts that are older than the linter and stay outside it. Add nothing to this list. */
const UNCHECKED = [
  '.ci/count-tests.mjs',
  'bench/startup/startup.mjs',
  'examples/exactly_once_file.mjs',
  'scripts/build.mjs',
  'scripts/bundle.mjs',
  'scripts/diff.mjs',
  'scripts/filter_docs.mjs',
  'scripts/first_request.mjs',
  'scripts/flink_feed.mjs',
  'scripts/hfile-pretty-printer/write.mjs',
  'scripts/interop.mjs',
  'scripts/interop/hbase.mjs',
  'scripts/sim.mjs',
  'scripts/sim_build.mjs',
  'scripts/sim_mutant_run.mjs',
  'scripts/sim_mutants.mjs',
  'scripts/txn_check.mjs',
  'test/clients/hbase-rpc-client/steps.mjs',
  'test/clients/rest/replay.mjs',
  'test/clients/server.mjs',
  'test/e2e/backup/backup_driver.mjs',
  'test/e2e/backup/backup_host.mjs',
  'test/e2e/backup/backup_kill.mjs',
  'test/e2e/backup/backup_model.mjs',
  'test/e2e/backup/backup_walk.mjs',
  'test/e2e/backup/backup_walk_backups.mjs',
  'test/e2e/backup/backup_walk_exports.mjs',
  'test/e2e/backup/backup_walk_log.mjs',
  'test/e2e/backup/backup_walk_past.mjs',
  'test/e2e/backup/backup_walk_steps.mjs',
  'test/e2e/linearizable.mjs',
  'test/io/fixtures/hold_lock.mjs',
  'test/io/fixtures/jobs.mjs',
  'test/io/fixtures/write_denied.mjs',
  'test/process/fixtures/backup_writer.mjs',
  'test/process/fixtures/exactly_once_task.mjs',
  'test/process/fixtures/hold_store.mjs',
  'test/process/fixtures/restorer.mjs',
  'test/process/fixtures/txn_server.mjs',
  'test/process/fixtures/txn_until_killed.mjs',
  'test/process/fixtures/writer.mjs',
  'test/sim/mutants.mjs',
];

export default tseslint.config(
  { ignores: ['**/dist/**', 'bench/peers/**', 'data/**', '**/target/**', ...UNCHECKED] },
  js.configs.recommended,
  {
    languageOptions: { globals: globals.node },
    linterOptions: { reportUnusedDisableDirectives: 'error' },
    rules: { 'no-empty': ['error', { allowEmptyCatch: false }] },
  },
  {
    files: ['**/*.{ts,tsx,mts,cts}'],
    extends: [tseslint.configs.recommendedTypeChecked],
    languageOptions: {
      parserOptions: { project: './tsconfig.test.json', tsconfigRootDir: import.meta.dirname },
    },
    rules: {
      '@typescript-eslint/no-explicit-any': 'error',
      '@typescript-eslint/no-floating-promises': 'error',
      '@typescript-eslint/no-misused-promises': 'error',
      '@typescript-eslint/consistent-type-imports': 'error',
      '@typescript-eslint/no-non-null-assertion': 'off',
      '@typescript-eslint/no-unused-vars': [
        'error',
        { ignoreRestSiblings: true, ignoreUsingDeclarations: true },
      ],
      // Interfaces of the file system are asynchronous; the simulated ones need not wait for anything.
      '@typescript-eslint/require-await': 'off',
    },
  },
  {
    files: ['console/**/*.{ts,tsx}'],
    languageOptions: {
      globals: globals.browser,
      parserOptions: { project: './console/tsconfig.json' },
    },
  },
  {
    files: ['src/**', 'console/**'],
    rules: {
      'no-restricted-exports': ['error', { restrictDefaultExports: { direct: true } }],
      'max-lines-per-function': ['error', { max: 70, skipComments: true }],
    },
  },
  {
    // Tests need no type annotations, so their values may be untyped.
    files: ['test/**'],
    rules: {
      '@typescript-eslint/no-unsafe-argument': 'off',
      '@typescript-eslint/no-unsafe-assignment': 'off',
      '@typescript-eslint/no-unsafe-call': 'off',
      '@typescript-eslint/no-unsafe-member-access': 'off',
      '@typescript-eslint/no-unsafe-return': 'off',
    },
  },
);
