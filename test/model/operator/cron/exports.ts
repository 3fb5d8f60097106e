/**
 * The nightly export of the manual, which keeps a copy of the table. The copy equals the source as
 * of the last export, also in a new month's folder. Only `replace` or a copy without cells takes a
 * new chain. A new chain needs a reason, and no job warns.
 */
import { openEmbedded } from '../../../../src/embedded/index.ts';
import type { ExportManifest } from '../../../../src/tools/export/index.ts';
import { DAY, OPTIONS } from '../weeks/site.ts';
import { check } from '../world.ts';
import type { Shop } from './shop.ts';

const COPY = '/copy';

export class ExportJob {
  /** Set by an operator's step after which the store may lack deletes. */
  mayBeFull = true;
  readonly #shop: Shop;
  #last: ExportManifest | null = null;
  #lastMs = 0;
  #month = 1;
  #copy: 'none' | 'of this chain' | 'of an older chain' = 'none';

  constructor(shop: Shop) {
    this.#shop = shop;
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
    const load = (replace: boolean) => copy.backups.import(this.#series, { create: true, replace });
    if (this.#copy === 'of an older chain') {
      const cells = await copy.table('sessions').scan({ raw: true }).toArray();
      const refusal = await load(false).then(() => '', String);
      if (cells.length === 0) check(refusal === '', `an empty copy is refused: ${refusal}`);
      else check(refusal.includes('Give --replace'), `a new chain is not refused: ${refusal}`);
      site.journal.count('replaced');
    }
    const { warnings = [] } = (await load(true))[0]!;
    await copy.close();
    check(warnings.length === 0, `an import warns: ${warnings[0]}`);
    await shop.expectEqual(env, COPY, BigInt(this.#last!.tso), 'the copy');
    this.#copy = 'of this chain';
    site.journal.count('copied');
  }
}
