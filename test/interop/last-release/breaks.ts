/** The examples of the last release's manual that fail on this tree. Each release begins with none. */

export interface Break {
  /** The page in the last release, or `the docstrings`. */
  readonly page: string;
  /** Words of the entry under *Upgrading* that tells a user what to write. */
  readonly entry: string;
  /** The example's code, and what a user writes in its place who follows that entry. */
  readonly was: string;
  readonly now: string;
}

export const BREAKS: readonly Break[] = [
  {
    page: 'docs/api.md',
    entry: '`batch` or `checkAndMutateAll` fails in one operation',
    was: "{ get: 'bob' },\n])",
    now: "{ get: 'bob' },\n], { throwOnError: false })",
  },
  {
    page: 'docs/api.md',
    entry: 'selector or condition is undefined or empty',
    was: "console.log(slip.mistake, await people.exists('alice')); // CELLAR_EMPTY_SELECTOR",
    now: "console.log(slip.code, await people.exists('alice')); // IllegalArgumentException",
  },
  {
    page: 'the docstrings',
    entry: '`batch` or `checkAndMutateAll` fails in one operation',
    was: "{ delete: 'bo' },\n])",
    now: "{ delete: 'bo' },\n], { throwOnError: false })",
  },
  {
    page: 'the docstrings',
    entry: '`batch` or `checkAndMutateAll` fails in one operation',
    was: '// there is no such record\n])',
    now: '// there is no such record\n], { throwOnError: false })',
  },
  {
    page: 'docs/change-a-table.md',
    entry: "A declaration's `ttl` is a number, or has no `expiry`",
    was: '{ ...logs, ttl:',
    now: "{ ...logs, expiry: 'value', ttl:",
  },
  {
    page: 'docs/node-tests.md',
    entry: "A declaration's `ttl` is a number, or has no `expiry`",
    was: "fields, ttl: '1h' }",
    now: "fields, ttl: '1h', expiry: 'value' }",
  },
  {
    page: 'docs/recipes.md',
    entry: "A declaration's `ttl` is a number, or has no `expiry`",
    was: "name: 'hits', ttl: '2m',",
    now: "name: 'hits', ttl: '2m', expiry: 'value',",
  },
  {
    page: 'docs/export.md',
    entry: '`wal replay` across a bulk load of its tables',
    was: 'cellar put people dave info:city Lima --data store\ncellar wal replay store',
    now: 'sleep 1; start=$(date -u +%FT%TZ)\ncellar put people dave info:city Lima --data store\ncellar wal replay store --from $start',
  },
  {
    page: 'docs/vacuum.md',
    entry: '`vacuum` beside a snapshot or a named pin',
    was: '--data store     # => friday',
    now: '--data store || true     # => friday',
  },
];
