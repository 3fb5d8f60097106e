import { defineConfig } from 'vitest/config';

/** Suites that kill processes or cut the power step by step: a third of all the time. `npm run test:crashes`; CI runs both. */
const CRASHES = [
  'test/process/{*kill,exactly_once,interrupt}.test.ts',
  'test/faults/{sync_switches,oracle_lead}.test.ts',
  'test/{txn/crashes,engine/admin/regions_crash,backup/crash}.test.ts',
];

/** Suites that take more than a few seconds or install packages. `npm run test:slow`; CI runs them. */
const SLOW = [
  'test/**/*.slow.test.ts',
  'test/region/memstore/memstore.test.ts',
  'test/hfile/{block_outline,cursor,damage}.test.ts',
  'test/{diff/shrink,sim/sim,txn/checker,filter/hints,process/startup}.test.ts',
  'test/engine/{commit/pressure,read/reader_memory}.test.ts',
  'test/server/http/{transaction_tasks,tasks}.test.ts',
  'test/backup/{moments,transaction_targets}.test.ts',
  'test/{hfile/writer,server/rpc/bounds,region/scan/random,region/scan/compaction}.test.ts',
  'test/{client/conformance,engine/read/file_window,engine/read/every_filter}.test.ts',
  'test/{io/real_lock,io/sim_crash,tso/crashes}.test.ts',
  'test/server/{zookeeper,rpc/recorded,http/http_api,http/http_transactions}.test.ts',
  'test/{client/exactly_once_writer,engine/read/run_reads,engine/write/waiting_writes}.test.ts',
  'test/cli/{serve,demo,transactions,backup,backup_transactions,changes_follow}.test.ts',
  'test/engine/{write/byte_change_now,read/idle_scanners,commit/write_pacer}.test.ts',
  'test/server/{security/users,rpc/scan_ahead,http/streamed_loads}.test.ts',
  'test/{dockerfile,tasks/read_task}.test.ts',
];

/** Suites of a few seconds each, which CI also runs on the simulated disks of other systems. */
const STORAGE = [
  'test/check/{repair,damaged_store,misplaced}.test.ts',
  'test/{faults/folders,wal/crash,backup/stopped,backup/export_limits}.test.ts',
  'test/faults/{damage,stopped,disk_full}.test.ts',
  'test/engine/{admin/bulk_load,admin/table_snapshots,state/past}.test.ts',
  'test/backup/{backup,export,transactions}.test.ts',
  'test/txn/{snapshot_reads,xa,error_codes,ledger_damage,time,staged,full_disk}.test.ts',
];

export default defineConfig({
  test: {
    projects: [
      {
        extends: true,
        test: {
          name: 'quick',
          include: ['test/**/*.test.ts'],
          exclude: [...CRASHES, ...SLOW, ...STORAGE],
        },
      },
      { extends: true, test: { name: 'storage', include: STORAGE } },
      { extends: true, test: { name: 'crashes', include: CRASHES } },
      { extends: true, test: { name: 'slow', include: SLOW } },
    ],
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
