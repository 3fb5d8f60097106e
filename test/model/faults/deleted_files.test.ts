/** A store file that the store has deleted does not return to lost+found after a power cut. */
import { expect, test } from 'vitest';
import { SILENT } from '../../../src/core/engine/index.ts';
import { openStore } from '../../../src/embedded/index.ts';
import type { StoreConnection } from '../../../src/embedded/index.ts';
import { TestMachine } from '../../../src/testing/index.ts';

const SEEDS = 20;
const DAY = 86_400_000;
const VALUE = { 'f:q': 'x'.repeat(10_000) };
const OPTIONS = { logger: SILENT, logSegmentBytes: 65_536, autoCompact: false };

const openOn = ({ env }: TestMachine) => openStore('/data', { ...OPTIONS, env }, 'program');

async function fill(db: StoreConnection) {
  await db.admin.createTable({ name: 't', families: ['f'] });
  // The second round replaces the first, so a compaction also writes a history file.
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 5; i++) await db.table('t').put(`r${i}`, VALUE);
    await db.admin.flush();
  }
}

const compact = (db: StoreConnection) => db.admin.compact('t', { major: true });

/** Each leaves a store open, so that the open after the power cut looks for unknown files. */
const CASES: Record<string, (machine: TestMachine, db: StoreConnection) => Promise<unknown>> = {
  async 'the output of a chore that a close stops at its end'(machine, db) {
    await machine.elapse(12 * DAY);
    await db.table('t').put('r0', VALUE);
    await db.admin.flush();
    const closed = new Promise((resolve) => {
      machine.disk.failWhen = ({ kind, path }) => {
        if (kind === 'sync' && path.includes('/f/')) resolve(db.close());
        return null;
      };
    });
    await Promise.allSettled([db.admin.maintain(), closed]);
    expect(db.engine.background.compactor.compactions).toBe(0);
    machine.disk.failWhen = null;
    await (await openOn(machine)).table('t').put('r0', VALUE);
  },
  async 'the output of a compaction whose history file fails'({ disk }, db) {
    disk.failWhen = ({ kind, path }) =>
      kind === 'sync' && path.endsWith('.history') ? 'io' : null;
    await expect(compact(db)).rejects.toThrow('.history');
    disk.failWhen = null;
  },
  async 'the inputs of a compaction that a backup has held'(_, db) {
    const { files, manifest } = db.engine;
    const release = files.hold(Array.from(manifest.all('file'), ({ path }) => path));
    await compact(db);
    await files.removalsSettled();
    await release();
  },
  async 'the copies of a bulk load that fails'({ env: { fs } }, db) {
    const { layout, manifest } = db.engine;
    const [file] = manifest.all('file');
    await fs.ensureFolder('/in/f');
    for (const name of ['a', 'b']) await fs.copy(layout.resolve(file!.path), `/in/f/${name}`);
    const damaged = await fs.open('/in/f/b', 'write');
    await damaged.write(Buffer.alloc(100), 100);
    await damaged.close();
    await expect(db.admin.bulkLoad('t', '/in')).rejects.toThrow('/in/f/b');
  },
  async 'an unsynced file that recovery has replayed from the WAL'(machine, db) {
    await db.admin.createTable({ name: 'u', families: ['f'], STORE_FILE_SYNC: false });
    machine.disk.failWhen = ({ kind, path }) =>
      kind === 'syncFolder' && path.endsWith('/f') ? 'io' : null;
    await db.table('u').put('r', VALUE);
    await expect(db.admin.flush('u')).rejects.toThrow('/u/');
    await machine.kill();
    machine.disk.failWhen = null;
    const again = await openOn(machine);
    expect(await machine.env.fs.stat('/data/lost+found')).toBeNull();
    await again.table('t').put('r0', VALUE);
  },
};

test.each(Object.keys(CASES))('a power cut does not bring back %s', async (name) => {
  for (let seed = 0; seed < SEEDS; seed++) {
    const machine = new TestMachine({ seed });
    const first = await openOn(machine);
    await fill(first);
    await CASES[name]!(machine, first);
    await machine.crash({ keepUnsynced: 0.5 });
    const db = await openOn(machine);
    expect(await machine.env.fs.stat('/data/lost+found'), `seed ${seed}`).toBeNull();
    expect(await db.table('t').count()).toBe(5);
    await db.close();
  }
});
