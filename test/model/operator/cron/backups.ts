/**
 * The backup jobs of cron. A backup that reported success restores the source as of its end, the
 * chain goes on unless there is a reason, and the mount point of an absent disk gets nothing.
 */
import { StoreException } from '../../../../src/io/index.ts';
import {
  listBackups,
  mergeBackups,
  restoreBackup,
  verifyBackups,
} from '../../../../src/tools/backup/index.ts';
import type { BackupOptions, BackupSummary } from '../../../../src/tools/backup/index.ts';
import { check } from '../world.ts';
import { type Shop, TARGETS } from './shop.ts';

const NIGHTLY = { incremental: 'or-full' } as const;
/** Even a backup without commits, of some 150 bytes, takes ten times `WAIT_MS_MAX` at this rate. */
const SLOW = { ...NIGHTLY, bytesPerSecondMax: 10 };
const WAIT_MS_MAX = 1500;

export class BackupJobs {
  /** False until the store has had a backup, also after a restore. */
  hasChain = false;
  readonly #shop: Shop;
  #unjudged: BackupSummary[] = [];

  constructor(shop: Shop) {
    this.#shop = shop;
  }

  async run(options: BackupOptions = NIGHTLY) {
    const { db, site } = this.#shop;
    const mustContinue = this.hasChain && options.incremental !== undefined;
    const backup = await db.backups.create(site.to, options).catch((error: Error) => {
      check(!(error instanceof StoreException), `a backup fails: ${error.message}`);
      throw error;
    });
    const { id, kind, whyFull } = backup;
    site.journal.answer(() => `  ${kind} ${id} ${whyFull ?? ''}`);
    check(!mustContinue || kind === 'incremental', `a chain ends without a reason: ${whyFull}`);
    check(kind !== 'full' || !options.incremental || !!whyFull, 'a full backup gives no reason');
    this.hasChain = true;
    this.#unjudged.push(backup);
    return backup;
  }

  /** The next job begins while a slow one is running. A merge or a sync follows at once. */
  async overlap() {
    const shop = this.#shop;
    const { site, db } = shop;
    const env = site.envOf();
    const slow = this.run(SLOW);
    const follow = async () => {
      await env.timers.sleep(site.random.int(500));
      await shop.write();
      if (shop.isScheduled) {
        const startMs = site.nowMs;
        await db.backups.sync();
        check(site.nowMs - startMs < WAIT_MS_MAX, 'a sync waits for the rate limit of a backup');
        return;
      }
      const { id, parentId } = await this.run();
      if (parentId !== null) await mergeBackups(env, site.to, [parentId, id]);
    };
    await Promise.all([slow, follow()]);
    site.journal.count('overlapped');
  }

  /** Runs the night's job without the disk, or while the bucket cannot be reached. */
  async runWithoutDisk() {
    const shop = this.#shop;
    const { site } = shop;
    const { fs } = site.machine;
    await site.pass(0);
    const swap = async (from: string, to: string) => {
      await fs.remove(to);
      await fs.rename(from, to);
      await fs.ensureFolder('/mnt');
      await fs.syncFolder('/');
    };
    const isFolder = site.to.startsWith('/');
    if (isFolder) await shop.drive(swap('/mnt', '/disk'));
    else site.onTargetIo(() => true);
    await shop.open();
    // Directly below its mount point, a full backup must take the folder for one on a new disk.
    const options = site.to === TARGETS[1] ? NIGHTLY : shop.pick([NIGHTLY, {}]);
    const backup = await shop.drive(shop.db.backups.create(site.to, options).catch(asRefusal));
    check(backup === null, 'a backup succeeds without its disk');
    await site.pass(60_000);
    site.journal.count('away');
    if (!isFolder) return site.onTargetIo(null);
    const stray = await shop.drive(fs.list('/mnt'));
    check(stray.length === 0, `the mount point has got ${stray.join()}`);
    await shop.drive(swap('/disk', '/mnt'));
  }

  /** Verifies the target, and restores a backup that has reported success since the last call. */
  async judge() {
    const shop = this.#shop;
    const { site } = shop;
    const backups = this.#unjudged.splice(0);
    if (backups.length === 0) return;
    await site.inspect(async (env) => {
      const { faults } = await verifyBackups(env, site.to, null, { quick: true });
      check(faults.length === 0, `the backups are damaged: ${faults[0]?.what}`);
      const parents = (await listBackups(env, site.to)).backups.flatMap(
        (one) => one.parentId ?? [],
      );
      check(new Set(parents).size === parents.length, 'a chain has forked');
      const { id, toTso } = shop.pick(backups);
      await restoreBackup(env, site.to, '/judged', { id });
      await shop.expectEqual(env, '/judged', toTso, `backup ${id}`);
      site.journal.count('restored');
    });
  }
}

function asRefusal(error: unknown) {
  if (error instanceof StoreException) return null;
  throw error;
}
