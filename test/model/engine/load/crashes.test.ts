/** The power fails, the process is killed or the disk fills up at each step of a sorted load. */
import { describe, expect, test } from 'vitest';
import type { StoreConnection } from '../../../../src/embedded/index.ts';
import { type FsOp, type SimEnv, simEnv } from '../../../../src/io/index.ts';
import { sampled } from '../../../support/rounds.ts';
import {
  command,
  declarePeople,
  exportPeople,
  feedKinds,
  hasLoadFiles,
} from '../../../support/runs.ts';
import { fillAtStep } from '../../../support/short_disks.ts';
import { repair } from '../../../support/sim_check.ts';

const RECORDS = 30;
const OPTIONS = { memstoreBytes: 1 << 20 };

const isChange = ({ kind }: FsOp) => !['read', 'readFile', 'list', 'stat'].includes(kind);

describe.each([true, false])('indexed: %s', { timeout: 120_000 }, (isIndexed) => {
  async function setUp() {
    const env = simEnv({ seed: 1 });
    // With indexes the rows are spilled, and without they take two commits.
    await exportPeople(env, RECORDS, 45_000);
    await env.drive(env.fs.remove('/source'));
    const before = await command(env, (db) => declarePeople(db, isIndexed).then(() => db.tso()));
    return { env, before };
  }

  async function countWhole(db: StoreConnection) {
    const people = await declarePeople(db, isIndexed);
    const all = await people.scan().toArray();
    expect(all.filter(({ values }) => Object.keys(values).length !== 3)).toEqual([]);
    if (isIndexed) {
      expect(await people.index('byEmail').count()).toBe(all.length);
      expect(await people.index('byCity').count()).toBe(all.length);
    }
    return all.length;
  }

  /** Checks the store after the failure and after another import. Returns the records that it had. */
  const recover = (env: SimEnv, before: bigint) =>
    command(env, async (db) => {
      const named = db.engine.describeFiles('t').map(({ path }) => `db/${path}`);
      const found = env.fs.paths().filter((path) => /db\/(data|lost|tmp\/bulk)/.test(path));
      expect(found.toSorted()).toEqual(named.toSorted());
      const count = await countWhole(db);
      if (count > 0) expect(await feedKinds(db, before)).toContain('gap');
      const [report] = await db.backups.import('/export');
      expect(report!.puts + report!.resumed).toBe(3 * RECORDS);
      expect(await countWhole(db)).toBe(RECORDS);
      return count;
    });

  const importWith = (env: SimEnv, failWhen: SimEnv['fs']['failWhen']) =>
    command(
      env,
      (db) => {
        env.fs.failWhen = failWhen;
        return db.backups.import('/export');
      },
      OPTIONS,
    );

  test('a power cut or a kill leaves whole records, and no stray file', async () => {
    const { env, before } = await setUp();
    const crashes: SimEnv[] = [];
    let hasSpilled = false;
    await importWith(env, (op) => {
      hasSpilled ||= op.path.includes('tmp/bulk/');
      if (isChange(op)) crashes.push(env.crash({ keepUnsynced: (op.count % 2) / 2 }));
      if (op.kind === 'sync') crashes.push(env.kill());
      return null;
    });
    const counts = new Set([await recover(env.crash({ keepUnsynced: 0 }), before)]);
    expect([...counts]).toEqual([RECORDS]);
    for (const crashed of sampled(crashes)) counts.add(await recover(crashed, before));
    expect([counts.size, hasSpilled]).toEqual(isIndexed ? [2, true] : [3, false]);
  });

  test('so does a repair before the next open', async () => {
    const { env, before } = await setUp();
    const kills: SimEnv[] = [];
    await importWith(env, ({ kind }) => {
      if (kind === 'sync') kills.push(env.kill());
      return null;
    });
    for (const killed of sampled(kills)) {
      await repair(killed);
      await recover(killed, before);
    }
  });

  test('so does a crash of a small import', async () => {
    const { env } = await setUp();
    const crashes: SimEnv[] = [];
    const importSmall = (db: StoreConnection) => {
      env.fs.failWhen = (op) => {
        if (isChange(op)) crashes.push(env.kill(), env.crash({ keepUnsynced: 0.5 }));
        return null;
      };
      return db.backups.import('/export');
    };
    await command(env, importSmall, { logSegmentBytes: 4 << 20 });
    const counts = new Set<number>();
    for (const crashed of crashes)
      await command(crashed, async (db) => {
        counts.add(await countWhole(db));
        await db.backups.import('/export');
        expect(await countWhole(db)).toBe(RECORDS);
      });
    expect(counts.size).toBeGreaterThan(2);
  });

  test('an import goes on in batches if the disk fills at a step of its run', async () => {
    const { env: start } = await setUp();
    // The first commit of a table without indexes comes after its first spill.
    const options = { ...OPTIONS, logSegmentBytes: 128 << 10 };
    const importFilling = (step: number) => {
      const env = start.kill();
      const work = async (db: StoreConnection) => {
        const steps = fillAtStep(env.fs, step);
        const reports = await db.backups.import('/export');
        expect(env.fs.paths().filter((path) => path.includes('tmp/bulk/'))).toEqual([]);
        expect(await countWhole(db)).toBe(RECORDS);
        return { steps, reports, isDirect: hasLoadFiles(db) };
      };
      return command(env, work, options);
    };
    const { steps, reports } = await importFilling(-1);
    expect([...new Set(steps)]).toEqual(['spill', 'note', 'file', 'commit']);
    for (const [step, kind] of steps.entries()) {
      const filled = await importFilling(step);
      expect(filled.reports).toEqual(reports);
      if (step === steps.lastIndexOf(kind)) expect(filled.isDirect, kind).toBe(false);
    }
  });

  test('so does a full disk', async () => {
    const { env: start, before } = await setUp();
    const takesSpace = ({ kind }: FsOp) => kind === 'write' || kind === 'sync';
    const steps: number[] = [];
    await importWith(start.kill(), (op) => {
      if (takesSpace(op)) steps.push(steps.length);
      return null;
    });
    for (const step of sampled(steps)) {
      const env = start.kill();
      let left = step;
      const outcome = await importWith(
        env,
        (op) => (takesSpace(op) && left-- <= 0 ? 'full' : null),
        // If the close fails too, the import's own error is the suppressed one.
      ).catch((error: Error & { suppressed?: Error }) => String(error.suppressed ?? error));
      env.fs.failWhen = null;
      const count = await recover(env.kill(), before);
      if (count < RECORDS) expect(outcome).toMatch(/no space left|LogFailedException/);
    }
  });
});
