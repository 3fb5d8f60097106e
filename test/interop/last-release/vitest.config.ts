/** `npm run suite -- last-release`: the manual and the processes of the last release, on this tree. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: ['test/interop/last-release/{manual,peers}.suite.ts'],
    globalSetup: 'test/interop/last-release/checkout.ts',
    // Node parses these certificates at each start of a command.
    env: { NODE_EXTRA_CA_CERTS: '' },
    testTimeout: 480_000,
  },
});
