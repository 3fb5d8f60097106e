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
  'test/model/diff/diff.mjs',
  'scripts/first_request.mjs',
  'test/interop/flink/flink_feed.mjs',
  'test/interop/hfile-pretty-printer/write.mjs',
  'test/interop/hbase-tools/interop.mjs',
  'test/interop/hbase-tools/hbase.mjs',
  'test/model/sim/sim.mjs',
  'test/support/sim_build.mjs',
  'test/model/sim/sim_mutant_run.mjs',
  'test/model/sim/sim_mutants.mjs',
  'test/model/txn/txn_check.mjs',
  'test/interop/clients/hbase-rpc-client/steps.mjs',
  'test/interop/clients/rest/replay.mjs',
  'test/interop/clients/server.mjs',
  'test/process/backup/backup_driver.mjs',
  'test/process/backup/backup_host.mjs',
  'test/process/backup/backup_kill.mjs',
  'test/process/backup/backup_model.mjs',
  'test/process/backup/backup_walk.mjs',
  'test/process/backup/backup_walk_backups.mjs',
  'test/process/backup/backup_walk_exports.mjs',
  'test/process/backup/backup_walk_log.mjs',
  'test/process/backup/backup_walk_past.mjs',
  'test/process/backup/backup_walk_steps.mjs',
  'test/interop/linearizable/linearizable.mjs',
  'test/process/io/fixtures/hold_lock.mjs',
  'test/unit/io/fixtures/jobs.mjs',
  'test/process/io/fixtures/write_denied.mjs',
  'test/process/fixtures/backup_writer.mjs',
  'test/process/fixtures/exactly_once_task.mjs',
  'test/process/fixtures/hold_store.mjs',
  'test/process/fixtures/restorer.mjs',
  'test/process/fixtures/txn_server.mjs',
  'test/process/fixtures/txn_until_killed.mjs',
  'test/process/fixtures/writer.mjs',
  'test/model/sim/mutants.mjs',
];

export default tseslint.config(
  {
    ignores: ['**/dist/**', 'build/**', 'bench/peers/**', 'data/**', '**/target/**', ...UNCHECKED],
  },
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
