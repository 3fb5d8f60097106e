import { expect, test } from 'vitest';
import { NO_SCOPE, currentScope, runInScope } from '../../../src/io/work_scope.ts';

test('a scope holds across awaits, and an empty one hides it', async () => {
  const seen = await runInScope(['a'], async () => [
    await runInScope(NO_SCOPE, currentScope),
    currentScope(),
  ]);
  expect(seen).toEqual([[], ['a']]);
});

test('code that outlives its work has no scope', async () => {
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  const { later } = await runInScope(['a'], () => ({ later: ended.then(currentScope) }));
  end();
  expect(await later).toBe(NO_SCOPE);
});
