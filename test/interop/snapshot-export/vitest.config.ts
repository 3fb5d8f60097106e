/** `npm run suite -- snapshot-export`. It starts JVMs, so the root configuration leaves it out. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/interop/snapshot-export/export.hbase.ts'],
    testTimeout: 600_000,
    hookTimeout: 120_000,
  },
});
