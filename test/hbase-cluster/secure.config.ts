/** `npm run test:cluster:secure`. These tests start clusters of their own. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/hbase-cluster/secure.cluster.ts'],
    testTimeout: 300_000,
    hookTimeout: 900_000,
  },
});
