/** A clean close flushes a long WAL, so that the next open has nothing to replay. */
import { describe, expect, test } from 'vitest';
import { openEmbedded } from '../../../../../src/embedded/index.ts';
import type { EmbeddedConnection } from '../../../../../src/core/engine/index.ts';
import { CorruptionException, simEnv } from '../../../../../src/io/index.ts';
import type { SimEnv } from '../../../../../src/io/index.ts';
import { contentOf, crashesOf, start } from '../../../../support/store.ts';

const TABLE = { name: 't', families: [{ name: 'f' }], SPLITS: ['r3'] };
const VALUE = 'v'.repeat(50_000);
/** Rows of `VALUE` that make the WAL long. */
const MANY = 6;
const SEGMENT = '/data/wal/0000000001.wal';

async function fill(connection: EmbeddedConnection, rows: number, suffix = ''): Promise<bigint> {
  let tso = 0n;
  for (let i = 0; i < rows; i++) {
    tso = await connection.table('t').put(`r${i}${suffix}`, { 'f:q': VALUE });
  }
  return tso;
}

function withTable<T>(
  work: (env: SimEnv, first: EmbeddedConnection) => Promise<T>,
  logSegmentBytes = 1 << 20,
): Promise<T> {
  const env = simEnv({ seed: 3 });
  const run = async (): Promise<T> => {
    const first = await start(env, { logSegmentBytes });
    await first.admin.createTable(TABLE);
    return work(env, first);
  };
  return env.drive(run());
}

describe('a clean close', () => {
  test.each([
    { isFlushed: false, segmentBytes: 1 << 20 },
    { isFlushed: true, segmentBytes: 1 << 20 },
    { isFlushed: false, segmentBytes: 1 << 16 },
  ])('leaves nothing of a long WAL to replay: %o', ({ isFlushed, segmentBytes }) =>
    withTable(async (env, writer) => {
      const tso = await fill(writer, MANY);
      const before = await contentOf(writer, 't');
      await writer.table('t').delete('r1');
      if (isFlushed) await writer.admin.flush('t');
      const after = await contentOf(writer, 't');
      await writer.close();
      const reader = await start(env);
      expect(reader.recovery).toMatchObject({ commits: 0, cleanClose: true, notes: [] });
      expect(await contentOf(reader, 't')).toEqual(after);
      expect(await contentOf(reader, 't', tso)).toEqual(before);
      expect(await fill(reader, 1)).toBeGreaterThan(tso);
    }, segmentBytes),
  );

  test('leaves a short WAL and writes no file', () =>
    withTable(async (env, first) => {
      await fill(first, 3);
      await first.close();
      const second = await start(env);
      expect(second.recovery.cells).toBe(3);
      expect(await second.files('t')).toEqual([]);
    }));

  test('compacts when closes have piled up files', () =>
    withTable(async (env, first) => {
      let connection = first;
      for (let round = 0; round < 9; round++) {
        await fill(connection, MANY, `-${round}`);
        await connection.close();
        connection = await start(env);
      }
      expect((await connection.files('t')).length).toBeLessThan(2 * 8);
      expect(await connection.table('t').count()).toBe(9 * MANY);
    }));

  test('loses nothing if the power fails or the process dies at any step', async () => {
    let machines: SimEnv[] = [];
    let content: string[] = [];
    await withTable(async (env, first) => {
      await fill(first, MANY);
      content = await contentOf(first, 't');
      machines = await crashesOf(env, () => first.close());
    });
    const replayed = new Set<number>();
    for (const machine of machines) {
      const connection = await machine.drive(start(machine));
      expect(await machine.drive(contentOf(connection, 't'))).toEqual(content);
      replayed.add(connection.recovery.cells);
    }
    expect(replayed).toEqual(new Set([MANY, 0]));
  });

  test.each([0, 100_000])('succeeds on a disk with %i bytes free', (freeBytes) =>
    withTable(async (env, first) => {
      await fill(first, MANY);
      await first.sync();
      env.fs.capacityBytes = env.fs.usedBytes + freeBytes;
      await first.close();
      env.fs.capacityBytes = Infinity;
      const second = await start(env);
      expect(second.recovery).toMatchObject({ cells: MANY, cleanClose: true });
      expect(await second.table('t').count()).toBe(MANY);
    }),
  );

  test.each(['close', 'crash'])('replays only the later commits after a %s', async (end) => {
    const machine = await withTable(async (env, first) => {
      await fill(first, MANY);
      await first.close();
      const second = await start(env);
      await second.table('t').put('later', { 'f:q': 'x' });
      if (end === 'close') await second.close();
      return env.crash({ keepUnsynced: 0 });
    });
    const third = await machine.drive(start(machine));
    expect(third.recovery).toMatchObject({ commits: 1, cells: 1 });
    expect(await machine.drive(third.table('t').count())).toBe(MANY + 1);
  });

  test('leaves the flushed commits to the change feed', () =>
    withTable(async (env, first) => {
      await fill(first, MANY);
      await first.close();
      const second = await openEmbedded('/data', { env, blockingSync: false });
      let commits = 0;
      for await (const change of second.changes()) if (change.kind === 'commit') commits++;
      expect([second.recovery.commits, commits]).toEqual([0, MANY]);
    }));

  test.each([8, 100_000])('does not hide that %i bytes were cut off the WAL', async (bytes) => {
    const machine = await withTable(async (env, first) => {
      await fill(first, MANY);
      await first.close();
      env.fs.cut(SEGMENT, env.fs.peek(SEGMENT).length - bytes);
      await expect(start(env)).rejects.toThrow(CorruptionException);
      // After the salvage, new records go where flushed ones were.
      await fill(await start(env, { salvage: true }), 3, '-later');
      return env.crash({ keepUnsynced: 0 });
    });
    const last = await machine.drive(start(machine));
    expect(await machine.drive(last.table('t').count())).toBe(MANY + 3);
  });
});
