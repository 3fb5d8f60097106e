/** `npm run suite -- buckets`. It installs MinIO, so the root configuration leaves it out. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/interop/buckets/buckets.suite.ts'],
    testTimeout: 600_000,
    hookTimeout: 600_000,
  },
});
