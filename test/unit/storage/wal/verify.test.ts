/** The check of a log's files, beside the store that writes them. */
import { expect, test } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { verifyLog } from '../../../../src/storage/wal/index.ts';
import { onStore } from '../../../support/transactions.ts';

async function faultsOf({ engine: server }: StoreConnection): Promise<string[]> {
  return (await verifyLog(server.env, server.layout)).flatMap(({ fault }) => fault ?? []);
}

async function write(store: StoreConnection, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await store.table('t').put(`r${i}`, { 'f:q': 'x'.repeat(9000) });
}

test('a segment that is made ahead does not make the one in use a cut one', () =>
  onStore(1, async (store, env) => {
    await write(store, 6);
    await env.timers.sleep(100);
    const verdicts = await verifyLog(env, store.engine.layout);
    expect(verdicts.slice(-2)).toMatchObject([
      { fault: null, check: { isEnded: false } },
      { fault: null, check: { records: 0 } },
    ]);
  }));

test.each([true, false])('segments that leave meanwhile are no fault (archived: %s)', (isKept) =>
  onStore(
    2,
    async (store) => {
      for (let round = 0; round < 8; round++) {
        let isDone = false;
        const writing = write(store, 16)
          .then(() => store.admin.flush('t'))
          .finally(() => (isDone = true));
        while (!isDone) expect(await faultsOf(store)).toEqual([]);
        await writing;
      }
    },
    { oracle: { enable_feature_binlog: isKept } },
  ),
);

test('a segment without its end, and a missing one, are faults', () =>
  onStore(3, async (store, env) => {
    await write(store, 30);
    const { path, number, check } = (await verifyLog(env, store.engine.layout))[1]!;
    const handle = await env.fs.open(path, 'write');
    await handle.write(new Uint8Array(100), check!.endAt - 100);
    await handle.close();
    expect(await faultsOf(store)).toEqual([expect.stringMatching(/^damaged at offset/)]);
    await env.fs.rename(path, '/aside');
    expect(await faultsOf(store)).toEqual([`segment ${number} before it is missing`]);
    await env.fs.rename('/aside', path);
  }));
