/**
 * Whoever waits in the middle of its work may find its region replaced, and that region's files given up. It answers as if
 * nothing had happened, and takes no file from those who hold it.
 */
import { describe, expect, test } from 'vitest';
import type { StoreConnection } from '../../../../../src/embedded/index.ts';
import { captureTables } from '../../../../../src/core/engine/index.ts';
import type { SimEnv } from '../../../../../src/io/index.ts';
import { onStore } from '../../../../support/transactions.ts';

/** The next store file that is opened waits until the answer is called. */
function holdNextOpen({ fs }: SimEnv): () => void {
  const open = fs.open.bind(fs);
  const { promise: held, resolve: release } = Promise.withResolvers<void>();
  fs.open = async (path, ...rest) => {
    if (!path.includes('/default/u/')) return open(path, ...rest);
    fs.open = open;
    await held;
    return open(path, ...rest);
  };
  return release;
}

const WORKS: Record<string, (store: StoreConnection) => Promise<void>> = {
  'an increment of two families': async (store) => {
    await store.table('u').increment('r', { 'f:n': 1, 'g:n': 1 });
    const { cells } = (await store.table('u').get('r'))!;
    expect(cells.map(({ value }) => Buffer.from(value).readBigInt64BE())).toEqual([6n, 6n]);
  },
  'a scan in a transaction': async (store) => {
    const done = await store.transact((tx) => tx.table('u').scan());
    expect(done.value.map(({ rowText }) => rowText)).toEqual(['a', 'n', 'r']);
    expect(done.attempts).toBe(1);
  },
  'a commit that logs old values': async (store) => {
    await store.transact((tx) => {
      for (const row of ['a', 'r']) tx.table('u').put(row, { 'f:n': 'new' });
      return Promise.resolve();
    });
    expect((await store.table('u').get('r'))?.text('f:n')).toBe('new');
  },
};

describe.each(Object.keys(WORKS))('%s', (work) => {
  test.each([true, false])('over a split; the old files are held: %s', async (isHeld) => {
    await onStore(1, async (store, env) => {
      const { admin, engine: server } = store;
      await admin.createTable({
        name: 'u',
        families: ['f', 'g'],
        SPLITS: ['m'],
        CHANGE_BEFORE: true,
      });
      for (const row of ['a', 'n', 'r']) await store.table('u').put(row, { 'f:n': 5n, 'g:n': 5n });
      const capture = await captureTables(server, () => ['u']);
      if (!isHeld) await capture.release();
      const release = holdNextOpen(env);
      const done = WORKS[work]!(store);
      await env.timers.sleep(50);
      await admin.split('u', 'p');
      await admin.compact('u', { major: true });
      await env.timers.sleep(50);
      release();
      await done;
      if (!isHeld) return;
      await env.timers.sleep(50);
      for (const { record } of capture.tables[0]!.files) {
        expect(await env.fs.stat(server.layout.resolve(record.path))).not.toBeNull();
      }
      await capture.release();
    });
  });
});
