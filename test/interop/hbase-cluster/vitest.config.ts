/**
 * `npm run suite -- cluster`. These tests start JVMs, so the root configuration leaves them out. The
 * projects run one after the other on one cluster; `--project NAME` selects one.
 */
import { defineConfig } from 'vitest/config';

const API = [
  'test/process/client/{parity,records,retries}.test.ts',
  'test/process/migration/follower.test.ts',
  'test/unit/client/docs.test.ts',
  'test/slow/tools/migration/pull.test.ts',
];
const FAULTS = ['test/interop/hbase-cluster/faults.cluster.ts'];
const PAGES = 'test/interop/hbase-cluster/pages.cluster.ts';
const KEYS = 'test/interop/hbase-cluster/ordered_bytes.cluster.ts';

const PROJECTS = {
  rpc: [
    ...API,
    'test/process/{client/conformance,cli/targets,cli/column_types,migration/push,migration/ownership}.test.ts',
    'test/process/{client/declared_tables,client/queries,client/indexes,cli/typed_tables}.test.ts',
    'test/process/client/{record_expiry,mutate_rows}.test.ts',
    'test/process/cli/bench.test.ts',
    'test/unit/client/copying.test.ts',
    'test/unit/tools/migration/cluster_schemas.test.ts',
    'test/model/totals/totals.test.ts',
    KEYS,
    'test/interop/hbase-cluster/prefix.cluster.ts',
  ],
  zk: [...API, PAGES],
  faults: FAULTS,
  migration: ['test/interop/hbase-cluster/migration.cluster.ts'],
  old: ['test/interop/hbase-cluster/old_endpoint.cluster.ts'],
  oracle: ['test/process/tso/failover.test.ts'],
};

export default defineConfig({
  test: {
    globalSetup: 'test/interop/hbase-cluster/shared_cluster.ts',
    projects: Object.entries(PROJECTS).map(([name, include], groupOrder) => ({
      test: {
        name,
        include,
        sequence: { groupOrder },
        setupFiles: 'test/interop/hbase-cluster/registry.ts',
        env: { CLUSTER_REGISTRY: name, TSO_FAULTS: process.env['TSO_FAULTS'] ?? '50' },
        // The files mostly wait for the master's procedures.
        maxWorkers: 4,
        pool: 'threads',
        experimental: { fsModuleCache: true },
        testTimeout: 1_800_000,
        hookTimeout: 900_000,
      },
    })),
  },
});
