/**
 * `npm run test:cluster`. These tests start JVMs, so the root configuration leaves them out. The
 * projects run one after the other on one cluster; `--project NAME` selects one.
 */
import { defineConfig } from 'vitest/config';
import { ROUNDS } from './shared_cluster.ts';

const API = ['test/client/{parity,docs}.slow.test.ts', 'test/migration/pull.slow.test.ts'];
const FAULTS = ['test/hbase-cluster/faults.cluster.ts'];
const PAGES = 'test/hbase-cluster/pages.cluster.ts';

const SHORT = { rpc: [...API, PAGES], faults: FAULTS };
const LONG = {
  rpc: [
    ...API,
    'test/client/{conformance,copying}.test.ts',
    'test/{migration/push,cli/targets}.slow.test.ts',
  ],
  zk: [...API, PAGES],
  faults: FAULTS,
  migration: ['test/hbase-cluster/migration.cluster.ts'],
  oracle: ['test/tso/failover.slow.test.ts'],
};

export default defineConfig({
  test: {
    globalSetup: 'test/hbase-cluster/shared_cluster.ts',
    projects: Object.entries(ROUNDS === 1 ? SHORT : LONG).map(([name, include], groupOrder) => ({
      test: {
        name,
        include,
        sequence: { groupOrder },
        setupFiles: 'test/hbase-cluster/registry.ts',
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
