/** The steps by which a schedule changes its chains: it extends, merges, renews and prunes them. */
import { backupDetail } from '../../engine/index.ts';
import type { ArchiveHold, RegionServer } from '../../engine/index.ts';
import { CorruptionException, Mutex } from '../../io/index.ts';
import type { BackupRecord } from '../../manifest/index.ts';
import { physicalMsOf } from '../../tso/index.ts';
import { backupIdsIn, takenIds } from '../chain/chains.ts';
import { readBackup, sizeOf } from '../chain/format.ts';
import type { Backup } from '../chain/format.ts';
import { BackupException } from '../common/errors.ts';
import { createBackup } from '../create/create_backup.ts';
import { describeOwner, reconcile } from '../create/own_backups.ts';
import { mergeBackups } from '../manage/merge.ts';
import { pruneBackups } from '../manage/prune.ts';
import { listReaders } from '../manage/readers.ts';
import { type JobContext, atSafeTime } from './job.ts';
import { findForks, linkChains, needsNewChain, chooseMerged } from './policy.ts';
import type { Chain, Increment } from './policy.ts';
import type { ScheduleSettings } from './settings.ts';
import type { Target } from './target.ts';

/** A full backup that failed, perhaps near its end, may take a tenth of the time in retries. */
const RETRY_FACTOR = 10;
const RETRY_MS_MAX = 3_600_000;
const PRUNE_BYTES_PER_SECOND_MAX: number = 64 << 20;

type KnownIncrement = Increment & Pick<Backup, 'replaces'>;

export class ChainKeeper {
  readonly #engine: RegionServer;
  readonly #target: Target;
  readonly #settings: ScheduleSettings;
  /** Held by each step that changes the end of a chain, or the ids in it. */
  readonly #mutex = new Mutex();
  /** By id. A backup never changes, so its manifest is read once. */
  readonly #increments = new Map<string, KnownIncrement>();
  #fullFailure: { readonly error: unknown; readonly retryAtMs: number } | null = null;
  /** The WAL that the full backup of a renewal needs, and the WAL's byte count at its start. */
  #renewal: { readonly hold: ArchiveHold; readonly fromBytes: number } | null = null;
  /** The parent of the incremental backup that is under way. */
  #parentId: string | null = null;

  constructor(engine: RegionServer, target: Target, settings: ScheduleSettings) {
    this.#engine = engine;
    this.#target = target;
    this.#settings = settings;
  }

  /** Whether an incremental backup still holds the WAL of a chain that its limit has ended. */
  get holdsEndedChain(): boolean {
    const parent = this.#engine.manifest.get('backup', this.#parentId ?? '');
    return parent !== undefined && backupDetail(parent).standalone === true;
  }

  /** Releases the WAL of a renewal that has outgrown the limit. Its full backup then stays alone. */
  limitRenewal(bytesMax: number): void {
    const renewal = this.#renewal;
    if (renewal === null) return;
    if (this.#engine.log!.metrics.bytes - renewal.fromBytes > bytesMax) renewal.hold.release();
  }

  /** Lets the next full backup begin at once, whenever the last one failed. */
  retryNow(): void {
    this.#fullFailure = null;
  }

  /** Backs up what has changed, in a new chain if the last cannot go on. Throws as a backup does. */
  backUp(context: JobContext): Promise<void> {
    return this.#mutex.run(async () => {
      const { engine } = context;
      const key = await this.#target.identify(engine);
      await engine.archive.limitChains(key, this.#settings.logBytesMax);
      // Also in an idle store, which must notice that its backups were deleted. The status counts
      // every record with the folder's key, so none may stay for a backup that only a copy has.
      await reconcile(engine, this.#target.path, { replacesOriginal: true });
      const end = this.#target.growingChain()?.at(-1);
      if (end !== undefined && end.toTso >= engine.readPoint.appliedTso) return;
      if (end !== undefined && (await this.#tryToExtend(context, end.id))) return;
      // The commits during the copy, of which its own flush is one, need not wait for an interval.
      await this.#tryToExtend(context, (await this.#takeFull(context)).id);
    });
  }

  /** Merges as `chooseMerged` says, and lets backups in between. Throws as a merge does. */
  async merge(context: JobContext): Promise<void> {
    while (await this.#mutex.run(() => this.#mergeOnce(context)));
    for (const id of this.#increments.keys()) {
      if (this.#engine.manifest.get('backup', id) === undefined) this.#increments.delete(id);
    }
  }

  /**
   * Begins a new chain if that is due. The old one goes on during the full backup, which may take
   * hours, and ends after it, so that no point in time falls between the two.
   */
  async renew(context: JobContext): Promise<void> {
    if (!(await this.#mutex.run(() => this.#needsRenewal(context)))) return;
    const { archive, readPoint, log } = this.#engine;
    const hold = archive.hold(readPoint.appliedTso, `a new chain in ${this.#target.path}`);
    this.#renewal = { hold, fromBytes: log!.metrics.bytes };
    try {
      const full = await this.#takeFull(context, () => this.backUp(context));
      await this.#mutex.run(() => this.#extend(context, full.id));
    } finally {
      this.#renewal = null;
      hold.release();
    }
  }

  /** Returns the ids of the backups that ended before `keepMs`, outside the newest chain. */
  listExpired(nowMs: number): string[] {
    const oldestMs = nowMs - this.#settings.keepMs;
    const isOld = ({ toTso }: BackupRecord): boolean => physicalMsOf(toTso) < oldestMs;
    const records = this.#target.records();
    const chains = linkChains(records);
    const kept = new Set(chains.filter((one) => one === chains.at(-1) || !one.every(isOld)).flat());
    return records.filter((record) => isOld(record) && !kept.has(record)).map(({ id }) => id);
  }

  /** Prunes the store's own chains. Throws as a prune does, and BackupException at damage. */
  async prune({ engine, isStopped }: JobContext): Promise<void> {
    const { path } = this.#target;
    const rule = { ageMs: this.#settings.keepMs };
    const { damaged } = await pruneBackups(engine.env, path, rule, {
      owner: await this.#mutex.run(() => describeOwner(engine, path)),
      nowMs: engine.confirmedClock.confirmedMs(),
      quick: true,
      bytesPerSecondMax: PRUNE_BYTES_PER_SECOND_MAX,
      isStopped,
    });
    await this.#mutex.run(() => reconcile(engine, path));
    const [first] = damaged;
    if (first !== undefined) throw new BackupException(`${first.id} is damaged: ${first.what}`);
  }

  /** Returns false if the chain cannot go on. */
  async #tryToExtend(context: JobContext, parentId: string): Promise<boolean> {
    try {
      await this.#extend(context, parentId);
      return true;
    } catch (error) {
      if (!(error instanceof BackupException || error instanceof CorruptionException)) throw error;
      this.#engine.logger.info({ reason: error.message }, 'beginning a new chain of backups');
      return false;
    }
  }

  async #extend({ engine, isStopped }: JobContext, parentId: string): Promise<void> {
    const { path, remembered } = this.#target;
    const options = { incremental: true, isStopped };
    this.#parentId = parentId;
    try {
      await createBackup(atSafeTime(engine), path, options, { key: remembered!.key, parentId });
    } finally {
      this.#parentId = null;
    }
  }

  async #takeFull(
    { engine, isStopped }: JobContext,
    afterCopy?: () => Promise<void>,
  ): Promise<Backup> {
    const { path, remembered } = this.#target;
    const { clock } = engine.env;
    const startMs = clock.monotonicMs();
    if (this.#fullFailure !== null && startMs < this.#fullFailure.retryAtMs) {
      throw this.#fullFailure.error;
    }
    try {
      const options = { isStopped, parallel: 1 };
      return await createBackup(engine, path, options, { key: remembered!.key, afterCopy });
    } catch (error) {
      const restMs = Math.min(RETRY_FACTOR * (clock.monotonicMs() - startMs), RETRY_MS_MAX);
      this.#fullFailure = { error, retryAtMs: startMs + restMs };
      throw error;
    }
  }

  async #needsRenewal(context: JobContext): Promise<boolean> {
    const { archive } = this.#engine;
    const chain = this.#target.growingChain();
    if (chain === null) return false;
    const increments = await this.#readIncrements(context, chain);
    return needsNewChain({
      incrementBytes: increments.reduce((sum, { bytes }) => sum + bytes, 0),
      storeBytes: archive.storeBytes(),
      spanMs: physicalMsOf(chain.at(-1)!.toTso) - physicalMsOf(chain[0]!.toTso),
      keepMs: this.#settings.keepMs,
      chainCount: this.#target.intactChains().length,
    });
  }

  /** Returns false if nothing is to be merged. */
  async #mergeOnce(context: JobContext): Promise<boolean> {
    const { engine, isStopped } = context;
    const { path } = this.#target;
    const growingId = this.#target.growingChain()?.[0]?.id;
    const present = new Set(await backupIdsIn(engine.env, path));
    for (const chain of this.#target.intactChains().reverse()) {
      const increments = await this.#readIncrements(context, chain);
      // A merge removes its first source last. Repeating it removes what an interruption has left.
      const interrupted = increments.find(({ replaces }) => present.has(replaces[0] ?? ''));
      const forkIds = findForks(chain, this.#target.records());
      const ids =
        interrupted?.replaces ?? chooseMerged(increments, chain[0]!.id === growingId, forkIds);
      const isRead = async (): Promise<boolean> => {
        const readers = await listReaders(engine.env, path);
        return ids.some((id) => readers.has(id));
      };
      if (ids.length === 0 || (await isRead())) continue;
      try {
        await mergeBackups(engine.env, path, ids, { isStopped, quick: true });
      } catch (error) {
        // A restore that has begun meanwhile is no failure.
        if (error instanceof BackupException && (await isRead())) continue;
        throw error;
      }
      await reconcile(engine, path);
      return true;
    }
    return false;
  }

  async #readIncrements({ engine }: JobContext, chain: Chain): Promise<KnownIncrement[]> {
    const ids = chain.slice(1).map(({ id }) => id);
    for (const id of ids.filter((one) => !this.#increments.has(one))) {
      const backup = await readBackup(engine.env, this.#target.path, id);
      this.#increments.set(id, {
        id,
        bytes: sizeOf(backup),
        taken: takenIds(backup).length,
        replaces: backup.replaces,
      });
    }
    return ids.map((id) => this.#increments.get(id)!);
  }
}
