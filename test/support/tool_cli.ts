/** A command line that holds its folder as the real one does. A load is large from 64 KiB on. */
import { openStore } from '../../src/embedded/index.ts';
import { open } from '../../src/index.ts';
import { CliHarness } from './cli.ts';

export class ToolCli extends CliHarness {
  constructor(settings = {}) {
    super((dir, options) => openStore(dir, { ...options, ...settings }, 'tool'));
  }

  async withStore(work, dir = 'store') {
    await using db = await open(dir, { env: this.env, logSegmentBytes: 65_536 });
    return await work(db);
  }

  /** Returns whether the table has store files that no flush or compaction wrote. */
  hasDirectFiles(table = 't') {
    return this.withStore((db) =>
      db.engine.describeFiles(table).some(({ flags }) => flags.includes('bulk')),
    );
  }
}
