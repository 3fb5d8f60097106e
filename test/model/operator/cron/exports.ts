/**
 * The nightly export of the manual, which keeps a copy of the table. The copy equals the source as
 * of the last export, also in a new month's folder. Only `replace` or a copy without cells takes a
 * new chain. A new chain needs a reason, and no job warns. After a failover to the copy, the job goes
 * on, and may be refused, but what the service has written there stays.
 */
import { openEmbedded, type StoreConnection } from '../../../../src/embedded/index.ts';
import type { ExportManifest } from '../../../../src/tools/export/index.ts';
import { DAY, OPTIONS } from '../weeks/site.ts';
import { check } from '../world.ts';
import type { Carts } from './carts.ts';
import type { Shop } from './shop.ts';

const COPY = '/copy';

export class ExportJob {
  /** Set by an operator's step after which the store may lack deletes. */
  mayBeFull = true;
  readonly #shop: Shop;
  readonly #carts: Carts;
  /** The table that the service has written on the copy, if it runs there. */
  #failedOver: string | null = null;
  #last: ExportManifest | null = null;
  #lastMs = 0;
  #month = 1;
  #copy: 'none' | 'of this chain' | 'of an older chain' = 'none';

  constructor(shop: Shop, carts: Carts) {
    this.#shop = shop;
    this.#carts = carts;
  }

  get #series() {
    return `/exports-${this.#month}`;
  }

  beginMonth() {
    this.#month++;
    this.mayBeFull = true;
  }

  /** Starts the job of the manual's crontab. */
  start() {
    const options = { incremental: 'or-full', skipDisabled: true } as const;
    return this.#shop.db.backups.export(null, this.#series, options);
  }

  async run() {
    const { site } = this.#shop;
    const atMs = site.nowMs;
    const manifest = await this.start();
    const { dir, whyFull, warnings = [] } = manifest;
    site.journal.answer(() => `  exported ${dir} ${whyFull ?? ''}`);
    check(warnings.length === 0, `an export warns: ${warnings[0]}`);
    const hasReason = this.mayBeFull || atMs - this.#lastMs > 7 * DAY;
    check(whyFull === undefined || hasReason, `a chain ends without a reason: ${whyFull}`);
    if (whyFull !== undefined && this.#copy !== 'none') this.#copy = 'of an older chain';
    [this.mayBeFull, this.#last, this.#lastMs] = [false, manifest, atMs];
  }

  /** Imports the folder of exports into the copy, and judges it. */
  async updateCopy(): Promise<void> {
    const shop = this.#shop;
    const { site } = shop;
    const env = site.envOf();
    const copy = await openEmbedded(COPY, { ...OPTIONS, env });
    const load = () => copy.backups.import(this.#series, { create: true, replace: true });
    if (this.#failedOver !== null && !(await this.#runAfterFailover(copy, load))) {
      return copy.close();
    }
    if (this.#copy === 'of an older chain') {
      const cells = await copy.table('sessions').scan({ raw: true }).toArray();
      const adding = copy.backups.import(this.#series, { tables: ['sessions'] });
      const refusal = await adding.then(() => '', String);
      if (cells.length === 0) check(refusal === '', `an empty copy is refused: ${refusal}`);
      else check(refusal.includes('Give --replace'), `a new chain is not refused: ${refusal}`);
      if (cells.length === 0) site.journal.count('empty copy');
      site.journal.count('replaced');
    }
    const done = await load();
    const warnings = done.flatMap((one) => one.warnings ?? []);
    if (done.some(({ altered }) => altered)) site.journal.count('altered');
    await this.#carts.expectEqual(copy);
    await copy.close();
    check(warnings.length === 0, `an import warns: ${warnings[0]}`);
    await shop.expectEqual(env, COPY, BigInt(this.#last!.tso), 'the copy');
    this.#copy = 'of this chain';
    site.journal.count('copied');
  }

  /** The service writes on the copy, if there is one. */
  async failOver() {
    if (this.#copy === 'none' || this.#failedOver !== null) return;
    await using copy = await openEmbedded(COPY, { ...OPTIONS, env: this.#shop.site.envOf() });
    this.#failedOver = this.#shop.pick(await copy.admin.listTables());
    await copy.table(this.#failedOver).put('own', { 'd:own': 'own' });
  }

  /** Runs the job, and checks that the service has lost nothing. Returns whether it then fails back. */
  async #runAfterFailover(copy: StoreConnection, load: () => Promise<unknown>) {
    const { journal, random } = this.#shop.site;
    const name = this.#failedOver!;
    const state = async () => {
      const cells = await copy.table(name).get('own');
      return JSON.stringify([cells?.cells.length, await copy.admin.describeTable(name)]);
    };
    const before = await state();
    const refusal = await load().then(() => '', String);
    check((await state()) === before, `the job has changed the service's table: ${refusal}`);
    if (refusal !== '') journal.count('kept after a failover');
    const remedy = `: cellar truncate ${name} --data ${COPY}`;
    check(refusal === '' || refusal.endsWith(remedy), `the job names no remedy: ${refusal}`);
    if (random.chance(0.6)) return false;
    await copy.admin.truncateTable(name);
    // The other tables may have followed a new chain meanwhile.
    [this.#failedOver, this.#copy] = [null, 'of this chain'];
    return true;
  }
}
