/** The budget that all connections share: a queue for requests, and no room for stalled clients. */
import { expect, test, vi } from 'vitest';
import { RequestMemory } from '../../../../src/server/memory/index.ts';
import { ByteRows } from '../../../../src/core/engine/write/rows.ts';
import { simEnv } from '../../../../src/io/index.ts';
import { TrafficBudget } from '../../../../src/server/rpc/budget.ts';
import type { BudgetUser } from '../../../../src/server/rpc/budget.ts';
import { Multi } from '../../../../src/server/rpc/client_service/multi.ts';
import { ACTIONS_PER_SLICE } from '../../../../src/server/rpc/slices.ts';
import { RPC_LIMITS } from '../../../../src/server/rpc/limits.ts';
import { batchOf, tally } from '../../../unit/server/rpc/batches.ts';
import { FrameClient, requestFrame } from '../../../unit/server/rpc/frame_client.ts';
import {
  INCREMENT,
  PUT,
  getRequest,
  mutateRequest,
  nested,
  writeMutation,
} from '../../../unit/server/rpc/messages.ts';
import { served } from '../../../unit/server/rpc/served.ts';

const KIB = 1024;
const put = (name: Uint8Array, row: string, bytes: number): Uint8Array =>
  mutateRequest(name, { type: PUT, row, values: { 'f:a': 'x'.repeat(bytes) } });

test('requests of many connections above the budget are all answered', async () => {
  await using server = await served({ limits: { requestBytesMax: 100 * KIB } });
  const clients = await Promise.all(
    Array.from({ length: 8 }, () => FrameClient.connect(server.address)),
  );
  const calls = clients.flatMap((client, c) =>
    [10, 150 * KIB, 10, 10, 70 * KIB].map((bytes, i) =>
      client.call('Mutate', put(server.name, `${c}-${i}`, bytes)),
    ),
  );
  await Promise.all(calls);
  expect(await server.store.table('t').count()).toBe(40);
  for (const client of clients) client.close();
});

test('a client that stops within a request delays large requests only, and not for good', async () => {
  await using server = await served({ limits: { requestBytesMax: 100 * KIB } });
  const request = requestFrame(1, 'Mutate', put(server.name, 'r', 200 * KIB));
  const stopped = await Promise.all([0, 1].map(() => FrameClient.connect(server.address)));
  for (const client of stopped) {
    await client.call('Get', getRequest(server.name, { row: 'r' }));
    client.socket.write(request.subarray(0, KIB));
  }
  await server.client.call('Get', getRequest(server.name, { row: 'r' }));
  const writer = await FrameClient.connect(server.address);
  const written = writer.call('Mutate', put(server.name, 'w', 200 * KIB));
  for (let i = 0; i < 5; i++)
    await server.client.call('Get', getRequest(server.name, { row: 'r' }));
  expect(await server.store.table('t').count()).toBe(0);
  await written;
  expect(await server.store.table('t').count()).toBe(1);
  for (const client of [...stopped, writer]) client.close();
});

test('with full buffers, clients that stall within a request are dropped', async () => {
  await using server = await served({
    limits: { bufferBytesMax: 300 * KIB, overloadTimeoutMs: 40 },
  });
  const request = requestFrame(1, 'Mutate', put(server.name, 'r', 400 * KIB));
  const stalled = await Promise.all([0, 1].map(() => FrameClient.connect(server.address)));
  for (const client of stalled) client.socket.write(request.subarray(0, 200 * KIB));
  await Promise.race(stalled.map(({ closed }) => closed));
  await server.client.call('Mutate', put(server.name, 'w', 10));
  expect(await server.store.table('t').count()).toBe(1);
  for (const client of stalled) client.close();
});

test('a client that makes progress, or holds little, is not dropped', async () => {
  const env = simEnv({ seed: 1 });
  let moved = 0;
  const user = (bytes: number, progress: () => number) => ({
    leaveQueue: vi.fn(),
    dropStalled: vi.fn(),
    measureBuffers: () => ({ bytes, progress: progress() }),
  });
  const users = [user(1e8, () => 0), user(1e8, () => moved++), user(KIB, () => 0)];
  const budget = new TrafficBudget(
    env,
    RPC_LIMITS,
    new Set<BudgetUser>(users),
    new RequestMemory(),
  );
  budget.outputBytes = 2e8;
  budget.checkBuffers();
  await env.drive(env.timers.sleep(2 * RPC_LIMITS.overloadTimeoutMs));
  expect(users.map(({ dropStalled }) => dropStalled.mock.calls.length > 0)).toEqual([
    true,
    false,
    false,
  ]);
});

test('a batch longer than one slice applies its puts in order', async () => {
  await using server = await served();
  const count = ACTIONS_PER_SLICE + 100;
  const batch = batchOf(server.name, (actions) => {
    for (let i = 0; i < count; i++) {
      nested(actions, 3, (action) => {
        action.uint32(1, i);
        const fields = { type: PUT, row: `r${i % 1000}`, values: { 'f:a': `${i}` } };
        nested(action, 2, (mutation) => writeMutation(mutation, fields));
      });
    }
  });
  expect(tally((await server.client.call('Multi', batch)).message)).toEqual({ answered: count });
  const last = await server.store.table('t').get(`r${(count - 1) % 1000}`);
  expect(Buffer.from(last!.cells[0]!.value).toString()).toBe(`${count - 1}`);
});

/** Makes each increment wait until `release` is called. */
function holdIncrements() {
  const mutateRow = Reflect.get(ByteRows.prototype, 'mutateRow');
  const { promise: gate, resolve: release } = Promise.withResolvers<void>();
  const counts = { waiting: 0, waitingMax: 0 };
  const spy = vi.spyOn(ByteRows.prototype, 'mutateRow');
  spy.mockImplementation(async function (this: ByteRows, ...args) {
    counts.waitingMax = Math.max(counts.waitingMax, ++counts.waiting);
    await gate;
    return mutateRow.apply(this, args).finally(() => counts.waiting--);
  });
  return { counts, release, [Symbol.dispose]: () => (release(), spy.mockRestore()) };
}

const increments = (name: Uint8Array, count: number) =>
  batchOf(name, (actions) => {
    for (let i = 0; i < count; i++) {
      nested(actions, 3, (action) => {
        action.uint32(1, i);
        const fields = { type: INCREMENT, row: `r${i}`, values: { 'f:a': '\0'.repeat(8) } };
        nested(action, 2, (mutation) => writeMutation(mutation, fields));
      });
    }
  });

test('the waiting actions of a small batch keep large requests out until they end', async () => {
  await using server = await served({ limits: { requestBytesMax: 300 * KIB } });
  using held = holdIncrements();
  using admit = vi.spyOn(TrafficBudget.prototype, 'admit');
  const answered = server.client.call('Multi', increments(server.name, 200));
  await vi.waitUntil(() => held.counts.waiting === 200, 30_000);
  const writer = await FrameClient.connect(server.address);
  const written = writer.call('Mutate', put(server.name, 'w', 200 * KIB));
  await vi.waitUntil(() => admit.mock.calls.length > 0, 30_000);
  expect(admit).toHaveLastReturnedWith(false);
  held.release();
  expect(tally((await answered).message)).toEqual({ answered: 200 });
  await written;
  expect(admit.mock.contexts[0]).toMatchObject({ callCount: 0, actions: { count: 0 } });
  writer.close();
});

test('small batches of many idle connections share one bound on waiting actions', async () => {
  // The budget takes 150 actions, so a second batch of 100 begins, and no third.
  await using server = await served({ limits: { requestBytesMax: 300 * KIB } });
  using held = holdIncrements();
  using begun = vi.spyOn(Multi.prototype, 'multi');
  const clients = await Promise.all(
    Array.from({ length: 20 }, () => FrameClient.connect(server.address)),
  );
  const calls = clients.map((client) => client.call('Multi', increments(server.name, 100)));
  await vi.waitUntil(() => begun.mock.calls.length === 20, 30_000);
  expect(held.counts.waiting).toBe(200);

  await server.client.call('Get', getRequest(server.name, { row: 'r' }));
  const fewPuts = batchOf(server.name, (actions) =>
    nested(actions, 3, (action) => {
      action.uint32(1, 0);
      const fields = { type: PUT, row: 'w', values: { 'f:a': 'v' } };
      nested(action, 2, (mutation) => writeMutation(mutation, fields));
    }),
  );
  expect(tally((await server.client.call('Multi', fewPuts)).message)).toEqual({ answered: 1 });

  held.release();
  for (const call of calls) expect(tally((await call).message)).toEqual({ answered: 100 });
  expect(held.counts.waitingMax).toBe(200);
  for (const client of clients) client.close();
});
