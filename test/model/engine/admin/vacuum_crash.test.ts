/** A vacuum that is interrupted at any I/O loses nothing, and the next one finishes its work. */
import { expect, test } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { StoreException } from '../../../../src/io/index.ts';
import type { SimEnv } from '../../../../src/io/index.ts';
import { sampled } from '../../../support/rounds.ts';
import { crashesOf } from '../../../support/store.ts';
import { contentOf, openOn } from '../../../support/transactions.ts';
import { KEY, LIVE, VALUE, filesWithSecret, withSecret } from '../../../support/vacuum.ts';

async function prepare(db: StoreConnection): Promise<void> {
  await db.admin.flush('t');
  await db.table('t').delete(KEY);
}

/** Expects every file that still has the secret after another vacuum to be reported. */
async function expectFinished(db: StoreConnection, env: SimEnv): Promise<void> {
  const { holders } = await db.admin.vacuum('t');
  expect(holders.filter(({ kind }) => kind !== 'file')).toEqual([]);
  const isNamed = (path: string) => holders.some(({ name }) => path.startsWith(`/data/${name}`));
  expect(filesWithSecret(env).filter((path) => !isNamed(path))).toEqual([]);
}

async function expectRecovered(env: SimEnv, putTso: bigint): Promise<void> {
  await using db = await openOn(env);
  expect(await contentOf(db)).toEqual(LIVE);
  expect(await contentOf(db, 'other', putTso)).toEqual(['o f:q=old']);
  const past = await contentOf(db, 't', putTso).catch((error: Error) => error.name);
  expect([[`${KEY} f:q=${VALUE}`, ...LIVE], 'SnapshotTooOld']).toContainEqual(past);
  await expectFinished(db, env);
}

test('a crash or a kill before each change of the disk', { timeout: 60_000 }, async () => {
  let machines: SimEnv[] = [];
  let tso = 0n;
  await withSecret(async (db, env, putTso) => {
    tso = putTso;
    await prepare(db);
    machines = await crashesOf(env, async () => void (await db.admin.vacuum('t')));
  });
  expect(machines.length).toBeGreaterThan(50);
  for (const machine of sampled(machines)) await machine.drive(expectRecovered(machine, tso));
});

/** Fails the change with this index; -1: none. Returns the number of changes that were tried. */
async function failAt(index: number, fault: 'io' | 'full'): Promise<number> {
  const reads = new Set(['read', 'readFile', 'list', 'stat', 'lock']);
  let count = 0;
  await withSecret(async (db, env, putTso) => {
    await prepare(db);
    env.fs.failWhen = ({ kind }) => (!reads.has(kind) && count++ === index ? fault : null);
    await db.admin.vacuum('t').catch((error) => expect(error).toBeInstanceOf(StoreException));
    env.fs.failWhen = null;
    if (db.status().fatal === null) return expectFinished(db, env);
    await db.close();
    await expectRecovered(env, putTso);
  });
  return count;
}

test.each(['io', 'full'] as const)(
  'an error (%s) at each change',
  { timeout: 60_000 },
  async (fault) => {
    const changes = await failAt(-1, fault);
    expect(changes).toBeGreaterThan(50);
    for (const index of sampled([...Array(changes).keys()])) await failAt(index, fault);
  },
);
