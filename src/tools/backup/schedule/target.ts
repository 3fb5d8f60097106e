/**
 * The store's record of the folder that its schedule writes to. It is in the manifest, so an open
 * has it even if that folder cannot be reached.
 *
 *     setting                value, in JSON
 *     backup.target.<path>   `Remembered`
 */
import { shellWord } from '../../../io/index.ts';
import { backupDetail, backupFolder, locationKey, warnOwner } from '../../../core/engine/index.ts';
import type { StoreParts, RegionServer } from '../../../core/engine/index.ts';
import type { Env } from '../../../io/index.ts';
import { hasStore, settingsUnder } from '../../../storage/manifest/index.ts';
import type { BackupRecord, Manifest } from '../../../storage/manifest/index.ts';
import { IllegalArgumentException } from '../../../base/model/index.ts';
import { Work } from '../../common/index.ts';
import { BACKUP_WARNING } from '../../common/errors.ts';
import { expectKeys, storageOf } from '../storage/index.ts';
import { claimKey, newKey, readKey } from '../create/destination.ts';
import { findInheritedKey } from '../create/known_folders.ts';
import { findRestorable, linkChains } from './policy.ts';
import type { RecordedChain } from './policy.ts';
import { TARGET_PREFIX } from './settings.ts';
import {
  describeReplaced,
  findClaim,
  locateStore,
  readClaim,
  readOvertaken,
} from '../create/claim.ts';

/** What a check found. */
export interface Findings {
  /** The first damage in the store's own files, or null. */
  readonly store: string | null;
  /** The first damage in each damaged backup, by its id. */
  readonly backups: Readonly<Record<string, string>>;
}

/** When the last check ended, and when one began that has not ended. Null: there is none. */
export interface CheckTimes {
  readonly endMs: number | null;
  readonly begunMs: number | null;
}

interface Remembered {
  /** The folder's key. It outlasts the records of the backups, which a repair removes. */
  readonly key: string;
  readonly sinceMs: number;
  readonly check: (Findings & { readonly endMs: number | null }) | null;
  /** When a check began that no process has finished, and when a close last waited for it. */
  readonly unfinished?: { readonly sinceMs: number; readonly waitedMs: number } | undefined;
}

/** Throws IllegalArgumentException if `to` can never take the store's backups, and IoException. */
export async function checkTarget(engine: StoreParts, to: string): Promise<void> {
  const storage = storageOf(engine.env, to);
  if (storage.folder === null) return void (await storage.prepare(engine.layout.dir));
  const { fs } = engine.env;
  const refusal = (why: string): Error =>
    new IllegalArgumentException(`cannot back up to ${to}: ${why}`);
  if ((await fs.stat(to))?.isDirectory === false) throw refusal('it is a file');
  await storage.checkPlace(engine.layout.dir);
  // The backups and that store would compete for the folder's lock.
  if (await hasStore(fs, to)) throw refusal('it holds a store');
}

/** Warns the opener of a store that has automatic backups, and now runs without them. */
export function warnOfNoSchedule({ manifest, logger, layout }: StoreParts): void {
  const [last] = [...settingsUnder(manifest, TARGET_PREFIX).keys()]
    .flatMap((path) => new Target(manifest, path).restorable() ?? [])
    .sort((a, b) => Number(b.toTso - a.toTso));
  // With a standalone backup, the operator has said that no other will follow.
  if (last === undefined || (last.kind === 'full' && backupDetail(last).standalone === true))
    return;
  const to = backupFolder(last);
  const warning = `${layout.dir} was opened without the option 'backup', so its backups in ${to} end at ${new Date(last.createdMs).toISOString()}`;
  warnOwner(logger, BACKUP_WARNING, warning);
}

/** Makes a command warn at its first write, if containers restore this store from its backups. */
export async function warnAtFirstWrite(engine: RegionServer): Promise<void> {
  const { manifest, logger, layout, queue } = engine;
  const here = await locateStore(engine);
  const warnings: string[] = [];
  for (const to of settingsUnder(manifest, TARGET_PREFIX).keys()) {
    const { key } = new Target(manifest, to).remembered!;
    if (readOvertaken(manifest, key) === here.storeDir) {
      warnings.push(`no start restores this change, because ${describeReplaced(to)}`);
    } else if ((await findClaim(engine, key, here)) !== null) {
      warnings.push(
        `a backup must follow this change, or a start from ${to} will lack it: run 'cellar backup create ${shellWord(to)} --incremental --data ${shellWord(layout.dir)}'`,
      );
    }
  }
  const tryPass = (): boolean => {
    queue.admission.fence = null;
    for (const warning of warnings) warnOwner(logger, BACKUP_WARNING, warning);
    return true;
  };
  queue.admission.fence = { tryPass, wait: () => Promise.resolve() };
}

export class Target {
  readonly path: string;
  readonly #manifest: Manifest;
  #remembered: Remembered | null;

  constructor(manifest: Manifest, path: string) {
    this.path = path;
    this.#manifest = manifest;
    const text = manifest.get('setting', TARGET_PREFIX + path)?.value;
    this.#remembered = text === undefined ? null : (JSON.parse(text) as Remembered);
  }

  /** Null until the folder has been reached once. */
  get remembered(): Remembered | null {
    return this.#remembered;
  }

  /** Returns an `env` in which the folder must have the key that the store remembers by then. */
  guard(env: Env): Env {
    const keys = (): string[] => (this.#remembered === null ? [] : [this.#remembered.key]);
    return expectKeys(env, this.path, { keys });
  }

  /**
   * Returns the folder's key. Only a store that has never had backups at this path creates it.
   * Throws BackupException if the path leads to another folder than before, such as the mount point
   * of an absent disk, unless an operator has since taken a backup of the store there.
   */
  async identify(engine: StoreParts): Promise<string> {
    const records = this.#complete();
    const earlier = records.findLast((record) => backupFolder(record) === this.path);
    const known =
      this.#remembered?.key ??
      (earlier === undefined ? await findInheritedKey(engine, this.path) : locationKey(earlier));
    const keys = (): string[] => [known!, ...records.map(locationKey)];
    const key =
      known === null
        ? await this.#claim(engine)
        : (await readKey(expectKeys(engine.env, this.path, { keys }), this.path))!;
    await this.remember(key, engine.oracle.nowMs());
    return key;
  }

  /** Returns the records of the store's complete backups in the folder. */
  records(): BackupRecord[] {
    return this.#complete().filter((record) => locationKey(record) === this.#remembered?.key);
  }

  /** Returns the chains in which no damage is known, in the order of their ends. */
  intactChains(): RecordedChain[] {
    return linkChains(this.records()).filter(
      (chain) => !chain.some(({ id }) => this.#isDamaged(id)),
    );
  }

  /** Returns the chain that the next backup continues, or null if that must be a full one. */
  growingChain(): RecordedChain | null {
    const newest = this.records()
      .sort((a, b) => Number(b.toTso - a.toTso))
      .find((record) => backupDetail(record).all && backupDetail(record).standalone !== true);
    return this.intactChains().find((chain) => chain.at(-1) === newest) ?? null;
  }

  /** Returns the newest backup that can be restored, or null. */
  restorable(): BackupRecord | null {
    const claim = readClaim(this.#manifest, this.#remembered?.key ?? null);
    const confirmed = this.records().filter(
      ({ toTso }) => toTso <= BigInt(claim?.headTso ?? toTso),
    );
    return findRestorable(linkChains(confirmed), (id) => this.#isDamaged(id));
  }

  /** Returns warnings of the damage that the last check found, without backups deleted since. */
  describeDamage(): string[] {
    const { store = null, backups = {} } = this.#remembered?.check ?? {};
    const damaged = Object.keys(backups).filter((id) => this.#manifest.get('backup', id));
    const warnings = store === null ? [] : [`the store is damaged: ${store}; run 'cellar check'`];
    const [id] = damaged;
    if (id === undefined) return warnings;
    const subject = damaged.length === 1 ? `${id} is` : `${id} and ${damaged.length - 1} more are`;
    const remedy = `run 'cellar backup verify ${shellWord(this.path)}'`;
    return [...warnings, `backup ${subject} damaged: ${backups[id]}; ${remedy}`];
  }

  /** Records damage that was found between two checks. */
  saveDamage(id: string, what: string): Promise<void> {
    const check = this.#remembered!.check ?? { store: null, backups: {}, endMs: null };
    const backups = { ...check.backups, [id]: what };
    return this.#save({ ...this.#remembered!, check: { ...check, backups } });
  }

  /** Records the result of a check, which must have followed `identify`. */
  saveCheck(findings: Findings, endMs: number): Promise<void> {
    return this.#save({
      ...this.#remembered!,
      check: { ...findings, endMs },
      unfinished: undefined,
    });
  }

  /** Records the checks of the stores that have had this line since `firstMs`. */
  inheritCheck(firstMs: number, { endMs, begunMs }: CheckTimes): Promise<void> {
    const { key, sinceMs } = this.#remembered!;
    return this.#save({
      key,
      sinceMs: Math.min(sinceMs, firstMs),
      check: endMs === null ? null : { store: null, backups: {}, endMs },
      unfinished: begunMs === null ? undefined : { sinceMs: begunMs, waitedMs: 0 },
    });
  }

  /** Records the folder's key, unless it is known. */
  async remember(key: string, sinceMs: number): Promise<void> {
    if (key !== this.#remembered?.key) await this.#save({ key, sinceMs, check: null });
  }

  /** Records the state of a check that has not ended. */
  saveUnfinished(unfinished: Remembered['unfinished']): Promise<void> {
    return this.#save({ ...this.#remembered!, unfinished });
  }

  #isDamaged(id: string): boolean {
    return this.#remembered?.check?.backups[id] !== undefined;
  }

  #complete(): BackupRecord[] {
    return [...this.#manifest.all('backup')].filter(({ state }) => state === 'complete');
  }

  async #claim(engine: StoreParts): Promise<string> {
    const { env } = engine;
    await checkTarget(engine, this.path);
    const storage = storageOf(env, this.path);
    await storage.prepare(engine.layout.dir);
    return storage.exclusive(new Work(env, {}), 'add', () => claimKey(env, this.path, newKey(env)));
  }

  async #save(remembered: Remembered): Promise<void> {
    // First, so that a save by another job meanwhile builds on this one.
    this.#remembered = remembered;
    await this.#manifest.saveSetting(TARGET_PREFIX + this.path, JSON.stringify(remembered));
  }
}
