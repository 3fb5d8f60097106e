/** `npm run suite -- frameworks`. It installs Next and Vite, so the root configuration omits it. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/interop/frameworks/frameworks.suite.ts'],
    testTimeout: 400_000,
    hookTimeout: 400_000,
  },
});
