/** HbckService and LockService over a socket, and locks on a clock that is stepped. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { simEnv } from '../../../src/io/index.ts';
import { LOCK_TIMEOUT_MS, Locks } from '../../../src/server/master/locks.ts';
import { startServer } from '../../../src/server/index.ts';
import type { RunningServer } from '../../../src/server/index.ts';
import {
  MessageWriter,
  encodeServerName,
  encodeTableName,
  encodeTableState,
} from '../../../src/protocol/hbase/index.ts';
import { FrameClient, RemoteError } from './rpc/frame_client.ts';

let server: RunningServer;
let hbck: FrameClient;
let region: string;

beforeAll(async () => {
  server = await startServer({ port: 0 });
  await server.connection.admin.createTable({ name: 't', families: ['f'] });
  region = (await server.connection.regions('t'))[0]!.encodedName;
  hbck = await FrameClient.connect(server.addresses.rpc!, { service: 'HbckService' });
});

afterAll(async () => {
  hbck.close();
  await server.close();
});

const message = (): MessageWriter => new MessageWriter();
/** A RegionSpecifier by encoded name. */
const specifier = (name: string): Uint8Array => message().int(1, 2).text(2, name).finish();
const regions = (names: readonly string[], override = false): Uint8Array =>
  message().allBytes(1, names.map(specifier)).bool(2, override).finish();

async function failure(call: Promise<unknown>): Promise<string> {
  const error = await call.then(
    () => null,
    (thrown: unknown) => thrown,
  );
  expect(error).toBeInstanceOf(RemoteError);
  return (error as RemoteError).qualifiedName.replace('org.apache.hadoop.hbase.', '');
}

const isEnabled = (): boolean =>
  (server.connection as StoreConnection).engine.catalog.find('t')!.enabled;

describe('HbckService', () => {
  const setState = async (enabled: boolean): Promise<number> => {
    const request = message()
      .bytes(1, encodeTableName('t'))
      .bytes(2, encodeTableState(enabled))
      .finish();
    return (await hbck.fields('SetTableStateInMeta', request)).message(1)!.int(1, -1);
  };

  test("setting a table's state returns the earlier one", async () => {
    expect(await setState(false)).toBe(0);
    expect(isEnabled()).toBe(false);
    expect(await setState(false)).toBe(1);
    expect(await setState(true)).toBe(1);
    expect(isEnabled()).toBe(true);
    const enabling = message()
      .bytes(1, encodeTableName('t'))
      .bytes(2, message().int(1, 3).finish())
      .finish();
    expect(await failure(hbck.fields('SetTableStateInMeta', enabling))).toBe(
      'DoNotRetryIOException',
    );
    const unknown = message()
      .bytes(1, encodeTableName('none'))
      .bytes(2, encodeTableState(true))
      .finish();
    expect(await failure(hbck.fields('SetTableStateInMeta', unknown))).toBe(
      'TableNotFoundException',
    );
  });

  test('a region is open with its table, and is not made otherwise', async () => {
    const request = (state: number): Uint8Array =>
      message()
        .bytes(1, message().bytes(1, specifier(region)).int(2, state).finish())
        .finish();
    const answer = await hbck.fields('SetRegionStateInMeta', request(3));
    expect(answer.messages(1).map((one) => [one.message(1)!.text(2), one.int(2, -1)])).toEqual([
      [region, 3],
    ]);
    expect(await failure(hbck.fields('SetRegionStateInMeta', request(9)))).toBe(
      'DoNotRetryIOException',
    );
  });

  test('assigning and unassigning: a finished procedure, or none', async () => {
    const none = 'f'.repeat(32);
    const assigned = await hbck.longs('Assigns', regions([region, none]));
    expect(assigned).toEqual([-1, -1]);
    const overridden = await hbck.longs('Assigns', regions([region, none], true));
    const unassigned = await hbck.longs('Unassigns', regions([region]));
    expect(overridden[1]).toBe(-1);
    const master = await FrameClient.connect(server.addresses.rpc!, { service: 'MasterService' });
    for (const id of [overridden[0]!, unassigned[0]!]) {
      const result = await master.fields('getProcedureResult', message().int(1, id).finish());
      expect(result.int(1, -1)).toBe(2);
    }
    master.close();
    expect(isEnabled()).toBe(true);
  });

  test('repairs that a single server never needs start no procedure', async () => {
    const name = encodeServerName({ host: 'gone', port: 1, startCode: 2 });
    const scheduled = await hbck.longs(
      'ScheduleServerCrashProcedure',
      message().allBytes(1, [name, name]).finish(),
    );
    expect(scheduled).toEqual([-1, -1]);
    expect(await hbck.longs('ScheduleSCPsForUnknownServers')).toEqual([]);
    expect((await hbck.fields('RunHbckChore')).bool(1, false)).toBe(true);
    await hbck.fields('FixMeta');
    const bypass = message().int(1, 7).int(1, 8).int(2, 100).finish();
    expect(await hbck.longs('BypassProcedure', bypass)).toEqual([0, 0]);
  });
});

describe('LockService', () => {
  test('over a socket: a lock, one that waits for it, and what is listed', async () => {
    const locks = await FrameClient.connect(server.addresses.rpc!, { service: 'LockService' });
    const master = await FrameClient.connect(server.addresses.rpc!, { service: 'MasterService' });
    const request = (type: number, nonce: number): Uint8Array =>
      message().int(1, type).bytes(3, encodeTableName('t')).text(5, 'why').int(7, nonce).finish();
    const ask = async (type: number, nonce: number): Promise<number> =>
      (await locks.fields('RequestLock', request(type, nonce))).int(1, -1);
    const beat = async (id: number, keep = true): Promise<number[]> => {
      const answer = await locks.fields(
        'LockHeartbeat',
        message().int(1, id).bool(2, keep).finish(),
      );
      return [answer.int(1, -1), answer.int(2, -1)];
    };
    const first = await ask(1, 11);
    const second = await ask(2, 12);
    expect(await ask(1, 11)).toBe(first);
    expect(await beat(first)).toEqual([2, LOCK_TIMEOUT_MS]);
    expect(await beat(second)).toEqual([1, -1]);
    const listed = (await master.fields('GetLocks')).messages(1);
    expect(
      listed.map((one) => [one.int(1, 0), one.text(2), one.int(3, 0), one.messages(6).length]),
    ).toEqual([
      [2, 'default', 2, 1],
      [3, 't', 1, 1],
    ]);
    expect(listed[1]!.message(4)!.int(3, -1)).toBe(first);
    expect(await beat(first, false)).toEqual([1, -1]);
    expect(await beat(second)).toEqual([2, LOCK_TIMEOUT_MS]);
    expect(await beat(9999)).toEqual([1, -1]);
    expect(await beat(second, false)).toEqual([1, -1]);
    expect((await master.fields('GetLocks')).messages(1)).toEqual([]);
    expect(await failure(locks.fields('RequestLock', message().int(1, 1).finish()))).toBe(
      'DoNotRetryIOException',
    );
    const endless = message().int(1, 1).text(2, 'n'.repeat(256)).finish();
    expect(await failure(locks.fields('RequestLock', endless))).toBe('DoNotRetryIOException');
    locks.close();
    master.close();
  });

  const claim = (name: string, isExclusive: boolean) => ({ type: 3, name, isExclusive });
  function make() {
    const env = simEnv({ seed: 1 });
    let lastId = 0;
    return { env, locks: new Locks(env, { takeId: () => ++lastId }) };
  }

  test('shared locks are held together, and a waiting lock is not overtaken', () => {
    const { locks } = make();
    const [a, b] = [1, 2].map(() => locks.request([claim('t', false)], 'me', null));
    const alone = locks.request([claim('t', true)], 'me', null);
    const late = locks.request([claim('t', false)], 'me', null);
    const other = locks.request([claim('u', true)], 'me', null);
    const held = (): boolean[] =>
      [a!, b!, alone, late, other].map((id) => locks.heartbeat(id, true));
    expect(held()).toEqual([true, true, false, false, true]);
    locks.heartbeat(a!, false);
    expect(held()).toEqual([false, true, false, false, true]);
    locks.heartbeat(b!, false);
    expect(held()).toEqual([false, false, true, false, true]);
    locks.heartbeat(alone, false);
    expect(held()).toEqual([false, false, false, true, true]);
  });

  test('claims beyond the limit are refused, and granted locks stay', () => {
    const { locks } = make();
    const things = Array.from({ length: 99_999 }, (_, i) => claim(`t${i}`, true));
    const first = locks.request(things, 'me', null);
    expect(() => locks.request([claim('a', true), claim('b', true)], 'me', null)).toThrow(
      'more than 100000 things',
    );
    expect(locks.heartbeat(first, true)).toBe(true);
    locks.heartbeat(first, false);
    const both = locks.request([claim('a', true), claim('b', true)], 'me', null);
    expect(locks.heartbeat(both, true)).toBe(true);
  });

  test('a lock without heartbeats expires', async () => {
    const { env, locks } = make();
    const first = locks.request([claim('t', true)], 'me', null);
    const second = locks.request([claim('t', true)], 'me', null);
    await env.drive(env.timers.sleep(LOCK_TIMEOUT_MS));
    expect([first, second].map((id) => locks.heartbeat(id, true))).toEqual([true, false]);
    await env.drive(env.timers.sleep(LOCK_TIMEOUT_MS - 1));
    expect(locks.heartbeat(second, true)).toBe(false);
    await env.drive(env.timers.sleep(2));
    expect(locks.heartbeat(second, true)).toBe(true);
    expect(locks.heartbeat(first, true)).toBe(false);
    expect(locks.resources().map(({ name }) => name)).toEqual(['t']);
  });
});
