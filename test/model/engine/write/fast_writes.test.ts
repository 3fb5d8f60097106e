/**
 * `mutateRows`, `update` and `replace` give the same results, cells and feed on their fast paths as on
 * the slow ones. The clock stands still between a program's steps, so timestamps must agree too.
 */
import { afterEach, expect, test, vi } from 'vitest';
import { FastWrites } from '../../../../src/core/engine/write/fast_writes.ts';
import { codecs, declareTable, required } from '../../../../src/index.ts';
import { seeded, simEnv } from '../../../../src/io/index.ts';
import { seeds } from '../../../support/rounds.ts';
import { openOn } from '../../../support/transactions.ts';

// oxlint-disable-next-line typescript/no-explicit-any
type Any = any;

const ROUNDS = 60;
const ROWS = ['a', 'b', 'c', 'd', 'x', 'y'];
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

afterEach(() => void vi.restoreAllMocks());

/** Returns a function that starts one random call. A call in a group takes no other row's unique value. */
function caller(seed: number, db: Any, users: Any, nowMs: () => number) {
  const random = seeded(seed);
  const pick = <T>(all: readonly T[]): T => all[random.int(all.length)]!;
  const some = (share: number, members: object): object => (random.chance(share) ? members : {});
  const { raw } = users;
  return (isAlone: boolean): Promise<unknown> => {
    const row = pick(ROWS);
    const codeOf = (of: string): string => `${isAlone ? 'any' : of}${random.int(2)}`;
    const optional = () => ({
      ...some(0.6, { n: random.int(9) }),
      ...some(0.5, { code: codeOf(row) }),
      ...some(0.03, { n: 'no number' }),
      ...some(0.03, { code: row.repeat(3000) }),
    });
    const near = () => nowMs() + pick([-5000, -1, 0, 1, 3, 20]);
    const mutation = (of: string): object => {
      if (random.chance(0.3)) {
        const spec = {
          ...some(0.4, { columns: [pick(['d:name', 'd:code'])] }),
          ...some(0.15, { ts: near() }),
        };
        return { delete: of, spec };
      }
      const values = {
        'd:name': `${random.int(99)}`,
        ...some(0.4, { 'd:code': codeOf(of) }),
        ...some(0.02, { 'no:x': '' }),
      };
      const options = {
        ...some(0.15, { ttl: pick([2, 4000]) }),
        ...some(0.1, { ts: near() }),
        ...some(0.1, { durability: 'ASYNC_WAL' }),
      };
      return { put: of, values, options };
    };
    const kind = random.int(100);
    if (kind < 25) return users.update(row, { ...some(0.3, { name: 'u' }), ...optional() });
    if (kind < 55)
      return users.replace(row, { ...some(0.97, { name: 'r', kind: 'r' }), ...optional() });
    if (kind < 80) {
      const rows = pick([ROWS.slice(0, 4), ROWS.slice(0, 4), ROWS.slice(4), ROWS]);
      return raw.mutateRows(Array.from({ length: 1 + random.int(4) }, () => mutation(pick(rows))));
    }
    if (kind < 88) return raw.batch([mutation(row)], { throwOnError: true }).then(() => 0n);
    const conditions = [{ row, column: 'd:none', value: null }];
    if (kind < 96) {
      // This write locks its rows until a later turn.
      using _ = vi.spyOn(db.engine.rows, 'freeRegionOf').mockReturnValue(null);
      return raw.mutateRows([mutation(row)], { conditions }).then(() => 0n);
    }
    return isAlone ? db.admin.flush() : users.put(row, { name: 'p', kind: 'p' });
  };
}

/** Returns what a program's calls have returned, its warnings, the raw cells, and each row's commits. */
async function run(seed: number) {
  const env = simEnv({ seed, drift: -1 });
  const random = seeded(seed + 1000);
  const warnings = new Set<unknown>();
  // The oracle logs the steps of this clock, with times that depend on the disk.
  const warn = (_, message) => message.startsWith('the clock') || warnings.add(message);
  const logger = { debug() {}, info() {}, error() {}, warn };
  const work = async () => {
    const db: Any = await openOn(env, {
      logger,
      autoCompact: false,
      blockingReads: false,
      logSegmentBytes: 4 << 20,
    });
    const users: Any = await declareTable(db, {
      name: 'users',
      fields: {
        name: seed % 5 === 0 ? codecs.text : required(codecs.text),
        // The untyped puts lack it, so their rows are then no records.
        kind: seed % 5 === 1 ? required(codecs.text) : codecs.text,
        n: codecs.int,
        code: codecs.text,
      },
      versions: seed % 3 === 0 ? 3 : 1,
      ...(seed % 4 === 1 && { ttl: '10s', expiry: 'value' }),
      ...(seed % 2 === 0 && { indexes: { byCode: { on: ['code'], unique: seed % 4 === 0 } } }),
    });
    await db.admin.alterTable({
      name: 'users',
      CONFIGURATION: { 'hbase.server.keyvalue.maxsize': '2000' },
    });
    const from = await db.tso();
    const call = caller(seed, db, users, () => env.clock.nowMs());
    const results: unknown[] = [];
    for (let round = 0; round < ROUNDS; round++) {
      env.clock.step([0, 0, 1, 2, 60, 3000][random.int(6)]!);
      if (round === ROUNDS / 2) await db.admin.split('users', 'm');
      const count = random.chance(0.5) ? 1 : 2 + random.int(5);
      const calls = Array.from({ length: count }, () => call(count === 1));
      const describe = ({ code, message }) => `${code}: ${message.replace(/region \w+/, '')}`;
      results.push(await Promise.all(calls.map((one) => one.then((tso) => typeof tso, describe))));
    }
    await db.sync();
    const commits = Object.fromEntries(ROWS.map((row) => [row, [] as string[]]));
    for await (const change of db.changes({ from, follow: false })) {
      const cells = change.cells ?? [];
      const shown = cells.map((one) =>
        [text(one.row), text(one.qualifier), one.type, one.ts, one.ttl, text(one.value)].join(),
      );
      for (const row of new Set<string>(cells.map((one) => text(one.row))))
        commits[row]!.push(shown.join(' '));
    }
    const stored = await users.raw.scan({ raw: true, versions: 100, families: ['d'] }).toArray();
    const cells = stored
      .flatMap((row) => row.cells)
      .map((one) => [text(one.row), text(one.qualifier), one.type, one.ts, text(one.value)].join());
    const indexed = seed % 2 === 0 ? await users.index('byCode').scan().toArray() : [];
    await db.close();
    return { results, warnings, commits, cells, indexed };
  };
  return env.drive(work(), 10_000_000);
}

test.each(seeds(120))('the fast and the slow paths agree, seed %i', async (seed) => {
  const spies = (['mutateRows', 'changeRecord'] as const).map((name) =>
    vi.spyOn(FastWrites.prototype, name),
  );
  const fast = await run(seed);
  for (const spy of spies) {
    const commits = spy.mock.results.filter(({ value }) => value !== null);
    expect(commits.length, 'commits on a fast path').toBeGreaterThan(3);
    spy.mockReturnValue(null);
  }
  expect(fast).toEqual(await run(seed));
});

test.each(seeds(40))('a power cut leaves each batch whole or absent, seed %i', async (seed) => {
  const env = simEnv({ seed });
  const random = seeded(seed);
  const db = await env.drive(openOn(env));
  await env.drive(db.admin.createTable({ name: 't', families: ['f', 'g'] }));
  const spy = vi.spyOn(FastWrites.prototype, 'mutateRows');
  const acknowledged = new Set<number>();
  const sizes = Array.from({ length: 40 }, () => 2 + random.int(200));
  // Each batch also deletes a mark, which must vanish exactly if its rows are there.
  await env.drive(
    db.table('t').batch(sizes.map((_, i) => ({ put: `mark ${i}`, values: { 'f:': '' } }))),
  );
  const values = { 'f:': 'v'.repeat(50), 'g:': '' };
  const write = async (first: number): Promise<void> => {
    for (let i = first; i < sizes.length; i += 4) {
      const puts = Array.from({ length: sizes[i]! }, (_, k) => ({ put: `${i} ${k}`, values }));
      await db.table('t').mutateRows([...puts, { delete: `mark ${i}` }]);
      acknowledged.add(i);
    }
  };
  const cutAt = 1 + random.int(25);
  const writers = [0, 1, 2, 3].map(write);
  await env.drive(
    Promise.race([
      ...writers,
      (async () => {
        while (acknowledged.size < cutAt) await env.timers.sleep(0.1);
      })(),
    ]),
  );
  const next = env.crash({ keepUnsynced: random.float() });
  expect(spy.mock.results.filter(({ value }) => value !== null).length).toBeGreaterThan(3);
  expect(spy.mock.calls.length).toBeGreaterThan(acknowledged.size);

  const after = await next.drive(openOn(next));
  for (const [i, size] of sizes.entries()) {
    const rows = await next.drive(
      after
        .table('t')
        .scan({ prefix: `${i} ` })
        .toArray(),
    );
    const cells = rows.reduce((sum, row) => sum + row.size, 0);
    const isAbsent = await next.drive(after.table('t').exists(`mark ${i}`));
    expect([cells, isAbsent && acknowledged.has(i)]).toEqual([isAbsent ? 0 : 2 * size, false]);
  }
  await next.drive(after.close());
});
