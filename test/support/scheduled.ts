/** A store with automatic backups on a test machine, whose schedule the test steps. */
import { onTestFinished } from 'vitest';
import { listBackups, restoreBackup } from '../../src/tools/backup/index.ts';
import type { RestoreOptions } from '../../src/tools/backup/index.ts';
import { openEmbedded } from '../../src/embedded/index.ts';
import type { BackupScheduleOptions, StoreConnection } from '../../src/embedded/index.ts';
import { MemoryBuckets, overriding } from '../../src/io/index.ts';
import type { Env, FileSystem, OpenBucket } from '../../src/io/index.ts';
import { TestMachine } from '../../src/testing/test_machine.ts';

export const MINUTE = 60_000;
export const DAY = 24 * 60 * MINUTE;
export const TO = '/mnt/backups';
export const BUCKET = 's3://bucket/backups';

export class Site {
  readonly machine: TestMachine;
  readonly buckets: MemoryBuckets;
  readonly #openBucket: OpenBucket;
  /** The target of the last open. */
  to = TO;
  db!: StoreConnection;
  /** Is awaited before each file is opened, so that a test can stall the target. */
  beforeOpen: (path: string) => unknown = () => undefined;
  /** Replaces methods of the store's file system, from the next open on. */
  fsOverrides: Partial<FileSystem> = {};
  #restores = 0;

  constructor(seed = 0, openBucket?: OpenBucket) {
    this.machine = new TestMachine({ now: Date.UTC(2030, 0, 1), seed });
    this.buckets = new MemoryBuckets(this.machine.clock);
    this.#openBucket = openBucket ?? this.buckets.open;
    onTestFinished(() => this.db.close().catch(() => undefined));
  }

  /** Returns a site with the table `t`, and its first chain: a full and an incremental backup. */
  static async start(
    backup: Partial<BackupScheduleOptions> = {},
    seed = 0,
    openBucket?: OpenBucket,
  ) {
    const site = new Site(seed, openBucket);
    await site.open(null);
    await site.db.admin.createTable({ name: 't', families: ['f'] });
    await site.db.close();
    await site.open(backup);
    await site.pass(0);
    return site;
  }

  get env(): Env {
    return { ...this.machine.env, buckets: this.#openBucket };
  }

  get fs(): FileSystem {
    return this.machine.env.fs;
  }

  get status() {
    return this.db.status().backup!;
  }

  async open(backup: Partial<BackupScheduleOptions> | null = {}) {
    const { fs } = this;
    const env: Env = {
      ...this.env,
      fs: overriding(fs, {
        open: async (path, mode) => {
          await this.beforeOpen(path);
          return fs.open(path, mode);
        },
        ...this.fsOverrides,
      }),
    };
    const option = backup === null ? undefined : { to: TO, ...backup };
    this.to = option?.to ?? this.to;
    this.db = await openEmbedded('/data', { env, logSegmentBytes: 65_536, backup: option });
  }

  put(row: string, value: string | Uint8Array = row) {
    return this.db.table('t').put(row, { 'f:q': value });
  }

  /** Advances the clock, and waits for the work that is then due. */
  async pass(ms = MINUTE) {
    this.machine.clock.advance(ms);
    await this.db.backupSchedule!.runDue();
  }

  async backups() {
    return (await listBackups(this.env, this.to)).backups;
  }

  /** Returns a letter for each backup: `f` for a full one, `i` for an incremental one. */
  async kinds() {
    return (await this.backups()).map(({ kind }) => kind[0]).join('');
  }

  /** Restores into a new store, and returns the values of `t` by their rows. */
  async restored(options: RestoreOptions = {}) {
    const dir = `/restored${this.#restores++}`;
    const { env } = this;
    await restoreBackup(env, this.to, dir, options);
    const copy = await openEmbedded(dir, { env, logSegmentBytes: 65_536 });
    const rows = await copy.table('t').scan().toArray();
    await copy.close();
    await this.fs.remove(dir);
    return Object.fromEntries(
      rows.map((one) => [Buffer.from(one.row).toString(), one.text('f:q')]),
    );
  }

  /** Counts the target's files that wait for their deletion, with their note, and the others. */
  async countFiles() {
    const ids = new Set((await this.backups()).map(({ id }) => id));
    const names = (await this.files(this.to)).map(
      (path) => path.slice(this.to.length).split('/')[1]!,
    );
    const retired = names.filter((name) => /^(?:\d|\.retired)/.test(name) && !ids.has(name)).length;
    return { retired, current: names.length - retired };
  }

  /** Returns the paths of the files below a folder. */
  async files(dir = TO): Promise<string[]> {
    if (dir === BUCKET) return [...this.buckets.objects.keys()].sort();
    const stat = await this.fs.stat(dir);
    if (stat?.isDirectory !== true) return stat === null ? [] : [dir];
    const names = await this.fs.list(dir);
    return (await Promise.all(names.map((name) => this.files(`${dir}/${name}`)))).flat();
  }
}
