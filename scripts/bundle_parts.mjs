// Says which modules each bundle loads only at their first use (split_bundle.mjs).

/** @type {(...paths: string[]) => RegExp} Error classes stay, because `catch` blocks test for them. */
const under = (...paths) => new RegExp(`(?:^|/)(?:${paths.join('|')})(?:/(?!errors\\.js)|\\.js)`);

/** The parts of the command line. `serve` and the commands for rows and tables need none. */
export const PROGRAM_PARTS = {
  shell: under('dist/cli/shell/(?!ruby)\\w+'),
  // A server's health check asks whether replication is stalled.
  tools: under(
    'dist/(?:check|rootdir)',
    'dist/migration/(?!shipment|following)\\w+',
    'dist/backup/(?!common|schedule)\\w+',
  ),
};
