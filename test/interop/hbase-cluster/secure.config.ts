/** `npm run suite -- secure-cluster`. These tests start clusters of their own. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: [
      'test/interop/hbase-cluster/secure.cluster.ts',
      'test/interop/hbase-cluster/protections.cluster.ts',
    ],
    testTimeout: 300_000,
    hookTimeout: 900_000,
  },
});
