/** Read-ahead, streams and the actions of batches count in a budget, and are released on every path. */
import { connect as dial } from 'node:net';
import { describe, expect, test, vi } from 'vitest';
import { RequestMemory } from '../../../src/server/memory/index.ts';
import { ReadAheadBudget } from '../../../src/storage/hfile/read_ahead.ts';
import { connect, open } from '../../../src/index.ts';
import { simEnv } from '../../../src/io/index.ts';
import { BatchMemory } from '../../../src/server/cellar/batch_memory.ts';
import { BodyDeadlines } from '../../../src/server/http/deadlines.ts';
import { startServerWithin } from '../../../src/server/index.ts';
import { CALL_OVERHEAD_BYTES } from '../../../src/server/rpc/budget.ts';
import { scratchFolder } from '../../support/processes.ts';
import { ThriftClient } from '../../unit/server/gateway/thrift/client.ts';
import { FrameClient } from '../../unit/server/rpc/frame_client.ts';
import { nextScan, openScan, scanAnswer } from '../../unit/server/rpc/messages.ts';
import { transactRegion } from '../../support/ways.ts';

const MIB = 1024 * 1024;
const until = (check) => vi.waitFor(check, { timeout: 20_000, interval: 5 });
const puts = (length, value = 'v', prefix = 'r') =>
  Array.from({ length }, (_, i) => ({ put: `${prefix}${1e5 + i}`, values: { 'f:q': value } }));

async function served(ceiling, options = {}, storeOptions = {}) {
  const memory = new RequestMemory(ceiling);
  const connection = await open(scratchFolder(), {
    durability: 'SYNC_WAL',
    oracle: { enable_feature_binlog: true },
    ...storeOptions,
  });
  const server = await startServerWithin(memory, { port: 0, connection, ...options });
  await connection.admin.createTable({ name: 't', families: ['f'] });
  return {
    ...server.addresses,
    memory,
    connection,
    table: connection.table('t'),
    released: () => until(() => expect(memory.bytes).toBe(0)),
    [Symbol.asyncDispose]: () => server.close().then(() => connection.close()),
  };
}

describe('read-ahead', () => {
  test('in files is bounded for all scanners, and released however a read ends', async () => {
    await using at = await served(MIB, {}, { blockCacheBytes: MIB });
    for (const prefix of ['a', 'b']) {
      await at.table.batch(puts(1500, 'v'.repeat(1000), prefix));
      await at.connection.admin.flush('t');
    }
    using add = vi.spyOn(ReadAheadBudget.prototype, 'add');
    const client = await connect(`hbase+rpc://${at.rpc}`);
    for (let i = 0; i < 12; i++) {
      await client.table('t').scan({ maxResultSizeBytes: MIB, cacheBlocks: false }).nextBatch(1);
    }
    const [budget] = add.mock.contexts;
    expect(budget.sizeBytes).toBeGreaterThan(3 * MIB);
    expect(budget.sizeBytes).toBeLessThanOrEqual(4 * MIB);
    expect(await at.table.scan().toArray()).toHaveLength(3000);
    await client.close();
    await until(() => expect(budget.sizeBytes).toBe(0));

    await at.table.count();
    await at.table.scan({ limit: 2000 }).toArray();
    await at.table.scan({ reversed: true }).toArray();
    await transactRegion(at.table, (tx) => tx.scan());
    const overtaken = at.table.scan({ maxResultSizeBytes: MIB / 2 });
    await overtaken.nextBatch(500);
    await at.connection.admin.compact('t', { major: true });
    await overtaken.toArray();
    expect(budget.sizeBytes).toBe(0);
  });

  test('of the reads of a wide row is released', async () => {
    await using at = await served(MIB, {}, { blockCacheBytes: 0 });
    const { table, connection } = at;
    await connection.admin.alterTable({ name: 't', CHANGE_BEFORE: true });
    const values = Object.fromEntries(puts(800).map(({ put }) => [`f:${put}`, 'v'.repeat(1000)]));
    await table.put('wide', values);
    await connection.admin.flush('t');
    using add = vi.spyOn(ReadAheadBudget.prototype, 'add');
    for (const read of [
      () => table.get('wide'),
      () => table.get('wide', { filter: "ValueFilter(=,'binary:none')" }),
      () => table.get('wide', { versions: 3 }),
      () => table.getMany(['wide', 'wide']),
      () => table.transact('wide', (tx) => tx.get('wide')),
      () => table.replace('wide', { 'f:q': 'v' }),
      () => table.delete('wide'),
      () => table.scan().toArray(),
    ]) {
      await read();
      expect(add.mock.contexts[0].sizeBytes, String(read)).toBe(0);
    }
  });

  /** Each reads two pages of 300 rows, and abandons its scanner. */
  const READERS = {
    rpc: async (at) => {
      const client = await FrameClient.connect(at.rpc);
      const [{ name }] = await at.connection.regions('t');
      const call = { rows: 300, partials: true, heartbeats: true };
      const { id } = scanAnswer((await client.call('Scan', openScan(name, {}, call))).message);
      await client.call('Scan', nextScan(id, call));
      client.close();
    },
    thrift: async (at) => {
      using client = new ThriftClient(at.thrift);
      const id = await client.call('scannerOpen', 't', '');
      for (let i = 0; i < 2; i++) await client.call('scannerGetList', id, 300);
    },
  };

  test.each([
    ['rpc', 64, true],
    ['rpc', 1, false],
    ['thrift', 64, true],
    ['thrift', 1, false],
  ])('of %s pages at %i MiB counts until the lease ends: %s', async (protocol, mib, isAhead) => {
    const options = { [protocol]: { port: 0, limits: { scannerLeaseMs: 1000 } } };
    await using at = await served(mib * MIB, options);
    await at.table.batch(puts(1000, 'v'.repeat(100)));
    await READERS[protocol](at);
    await until(() => expect(at.memory.pool('scanners').bytes > 300 * 100).toBe(isAhead));
    await at.released();
  });
});

describe.each(['feed', 'rows', 'task'])('the HTTP stream: %s', (kind) => {
  /** Writes more than the kernel's socket buffers take. Returns a reader that reads nothing. */
  async function prepare(at) {
    await at.connection.admin.alterTable({ name: 't', CHANGE_BEFORE: true });
    const { tso } = await at.connection.leasedPins.create({ owner: 'test', leaseMs: 60_000 });
    for (const put of puts(6, 'v'.repeat(2 * MIB))) await at.table.batch([put]);
    const [line, members] = {
      feed: [`GET /api/changes?from_tso=${tso}`],
      rows: ['POST /api/tables/t/changes', { after_tso: String(tso) }],
      task: ['POST /api/admin/tasks', { task: 'read', table: 't', scan: {} }],
    }[kind];
    const body = JSON.stringify(members) ?? '';
    const request = `${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
    return (count = 1) => {
      const socket = dial(Number(new URL(at.http).port), '127.0.0.1').pause();
      socket.write(request.repeat(count));
      return socket.on('error', () => undefined);
    };
  }

  test('counts a piece above the ceiling until it is read or its socket closes', async () => {
    await using at = await served(MIB);
    const leaveUnread = await prepare(at);
    const pool = at.memory.pool('responses');
    const pipelined = leaveUnread(2);
    await until(() => expect(pool.bytes).toBeGreaterThan(2 * MIB));
    expect(
      (await (await fetch(`${at.http}/api/tables/t/row?row=r100000`)).text()).length,
    ).toBeGreaterThan(2 * MIB);
    const reader = leaveUnread().resume();
    await until(() => expect(reader.bytesRead).toBeGreaterThan(12 * MIB));
    pipelined.destroy();
    await until(() => expect(pool.bytes).toBe(0));
    reader.destroy();
    await at.released();
  });

  test('lets one reader pause above the ceiling, but not two', async () => {
    await using at = await served(MIB, {
      http: { port: 0, limits: { requestTimeoutMs: 400 } },
    });
    const leaveUnread = await prepare(at);
    using watch = vi.spyOn(BodyDeadlines.prototype, 'watchReader');
    const readers = [leaveUnread()];
    await until(() => expect(at.memory.bytes).toBeGreaterThan(2 * MIB));
    const [[, mayPause]] = watch.mock.calls;
    expect(mayPause()).toBe(true);
    readers.push(leaveUnread());
    await until(() => expect(watch.mock.calls.some(([socket]) => socket.destroyed)).toBe(true));
    for (const reader of readers) reader.destroy();
    await at.released();
  });
});

describe('the actions of connect() batches', () => {
  test.each(['commit', 'rollback and a close'])(
    'count while they wait for a lock, until a %s',
    async (end) => {
      await using at = await served(8 * MIB);
      await at.connection.setKnob('txn_intent_wait_ms', 30_000);
      await using client = await connect(`hbase+rpc://${at.rpc}`);
      const [{ transactions }, name] = [at.connection, { label: 'lock' }];
      await transactions.begin({ ...name, isolation: 'snapshot' });
      await transactions.load(name, 0, puts(1), { table: 't' });
      await transactions.prepare(name);
      const batches = ['a', 'b'].map((value) => client.table('t').batch(puts(600, value)));
      await until(() => expect(at.memory.bytes).toBeGreaterThan(600 * CALL_OVERHEAD_BYTES));
      // The commit follows a batch that waits for the memory of one that waits for the commit.
      if (end === 'commit') await client.transactions.commit(name);
      else
        await Promise.all([
          client.close(),
          transactions.rollback(name),
          Promise.allSettled(batches),
        ]);
      if (end === 'commit')
        expect((await Promise.all(batches)).flat().filter(({ ok }) => ok)).toHaveLength(1200);
      await at.released();
    },
  );

  test('of several clients pass a small ceiling in order, and failures are released', async () => {
    await using at = await served(2 * MIB);
    const work = async (prefix) => {
      await using client = await connect(`hbase+rpc://${at.rpc}`);
      const table = client.table('t');
      const batches = [5000, 300, 300].map((count, i) =>
        table.batch(puts(count, `${i}`, prefix), { throwOnError: true }),
      );
      await Promise.all(batches);
      expect((await table.get(`${prefix}100000`)).text('f:q')).toBe('2');
      const refused = client.table('none').batch(puts(300), { throwOnError: true });
      await expect(refused).rejects.toMatchObject({ code: 'TableNotFoundException' });
    };
    await Promise.all(['a', 'b', 'c'].map(work));
    expect(await at.table.count()).toBe(15_000);
    await at.released();
  });

  test('wait in line for memory, unless they are few', () => {
    const memory = new RequestMemory(2 * MIB);
    const batches = new BatchMemory(memory, simEnv({ seed: 1 }).timers);
    const waits = [1000, 120, 110, 32].map((count) => batches.admit(count) !== null);
    expect(waits).toEqual([false, true, true, false]);
    const counts = [1000, 32, 120, 110].map((count) => {
      batches.release(count);
      return memory.bytes / CALL_OVERHEAD_BYTES;
    });
    expect(counts).toEqual([152, 120, 110, 0]);
  });
});
