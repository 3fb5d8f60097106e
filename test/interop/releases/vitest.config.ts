/** `npm run suite -- releases`. It builds earlier releases, so the root configuration omits it. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/interop/releases/releases.suite.ts'],
    testTimeout: 400_000,
    hookTimeout: 400_000,
  },
});
