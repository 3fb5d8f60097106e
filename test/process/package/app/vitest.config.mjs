export default { test: { include: ['vitest*.case.mjs'], testTimeout: 60_000 } };
