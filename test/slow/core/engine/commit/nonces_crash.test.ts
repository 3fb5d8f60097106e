/** Nonces move from the log into the manifest: whenever power fails, a repeat counts once. */
import { expect, test } from 'vitest';
import type { EmbeddedConnection } from '../../../../../src/core/engine/index.ts';
import { simEnv } from '../../../../../src/io/index.ts';
import { crashesOf, start } from '../../../../support/store.ts';

const ROUNDS = 2;
const COUNTS = 2 * ROUNDS;

async function count(store: EmbeddedConnection, i: number): Promise<void> {
  // One is on the disk when it is answered, the other may be lost with its nonce.
  const durability = i % 2 === 0 ? 'FSYNC_WAL' : 'ASYNC_WAL';
  const nonce = { group: 1n, nonce: BigInt(i + 1) };
  await store.table('t').increment('r', { [`f:${i}`]: 1 }, { nonce, durability });
}

/** Leaves a record of nonces, and segments that the log needs no more. */
async function countAndFlush(store: EmbeddedConnection, round: number): Promise<void> {
  await count(store, 2 * round);
  await store.table('t').put('filler', { 'f:q': new Uint8Array(40_000) });
  await store.table('t').put('filler', { 'f:q': new Uint8Array(40_000) });
  await store.admin.flush('t');
  // The flush gives the log free behind its answer.
  await store.engine.env.timers.sleep(1000);
  await count(store, 2 * round + 1);
  await store.engine.background.releaseLog();
}

test('a crash at any step neither forgets a nonce nor remembers one without its commit', async () => {
  const env = simEnv({ seed: 11 });
  const store = await env.drive(start(env));
  await env.drive(store.admin.createTable({ name: 't', families: ['f'] }));
  await env.drive(countAndFlush(store, 0));
  const machines = await crashesOf(env, () => env.drive(countAndFlush(store, 1)));
  expect(store.engine.manifest.size('nonces')).toBeGreaterThanOrEqual(ROUNDS);
  for (const [step, machine] of machines.entries()) {
    const repeatAll = async (): Promise<(bigint | null | undefined)[]> => {
      const again = await start(machine);
      for (let i = 0; i < COUNTS; i++) await count(again, i);
      const row = await again.table('t').get('r');
      await again.close();
      return Array.from({ length: COUNTS }, (_, i) => row?.int64(`f:${i}`));
    };
    expect(await machine.drive(repeatAll()), `step ${step}`).toEqual(Array(COUNTS).fill(1n));
  }
  await env.drive(store.close());
});
