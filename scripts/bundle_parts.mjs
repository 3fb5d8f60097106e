// Says which modules each bundle loads only at their first use (split_bundle.mjs).

/** @type {(...paths: string[]) => RegExp} Error classes stay, because `catch` blocks test for them. */
const under = (...paths) => new RegExp(`(?:^|/)(?:${paths.join('|')})(?:/(?!errors\\.js)|\\.js)`);

/** The parts of the command line. `serve` and the commands for a folder's rows and tables need none. */
export const PROGRAM_PARTS = {
  shell: under('dist/cli/shell/(?!ruby)\\w+'),
  load: under('dist/cli/load'),
  cluster: under('dist/protocol/client/cluster'),
  schedule: under('dist/tools/backup/schedule/(?!settings)\\w+'),
  // A server's health check asks whether replication is stalled.
  tools: under(
    'dist/storage/(?:check|rootdir)',
    'dist/tools/transfer',
    'dist/io/bucket/s3_\\w+',
    'dist/tools/migration/(?!shipment|following)\\w+',
    'dist/tools/backup/(?!common|schedule)\\w+',
  ),
};

/** The parts of the library. A store in a folder needs none to read, write, flush and close. */
export const LIBRARY_PARTS = {
  server: under('dist/(?:server|shared)', 'dist/protocol/(?:gateway|budget)', 'dist/base/text'),
  client: under('dist/protocol/(?:client|wire)'),
  tools: under(
    'dist/tools/backup(?!/schedule/settings)',
    'dist/tools/(?:migration|tasks|transfer)',
    'dist/storage/(?:check|rootdir)',
    'dist/io/bucket/s3_\\w+',
  ),
  filters: under('dist/base/filter'),
  feed: under('dist/core/feed/(?!leased_pins)\\w+'),
  memory: under('dist/io/sim', 'dist/testing'),
  trees: under('node_modules/(?:fs-extra|graceful-fs|jsonfile|universalify)'),
};

/** The server calls into `wire` for every request, so it gets those names as constants. */
export const LIBRARY_NEEDS = { server: ['client'] };
