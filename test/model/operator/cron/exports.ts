/**
 * The nightly export, which keeps a copy of the table. The copy equals the source as of the export,
 * unless the export and the import have both warned. A warning needs a reason.
 */
import { open } from '../../../../src/embedded/index.ts';
import type { ExportManifest } from '../../../../src/tools/transfer/index.ts';
import { DAY, OPTIONS } from '../weeks/site.ts';
import { check } from '../world.ts';
import type { Shop } from './shop.ts';

const COPY = '/copy';

interface Export {
  readonly dir: string;
  readonly manifest: ExportManifest;
  readonly atMs: number;
}

export class ExportJob {
  /** Set by an operator's step after which the store may lack deletes. */
  mayWarn = false;
  readonly #shop: Shop;
  #last: Export | null = null;
  #unimported: Export[] = [];
  #count = 0;

  constructor(shop: Shop) {
    this.#shop = shop;
  }

  async run() {
    const { db, site } = this.#shop;
    const [last, dir, atMs] = [this.#last, `/exports/${++this.#count}`, site.nowMs];
    const options = last === null ? { raw: site.random.chance(0.5) } : { since: last.dir };
    const manifest = await db.backups.export(['sessions'], dir, options);
    const { warnings = [] } = manifest;
    site.journal.answer(() => `  exported ${dir} ${warnings.join('; ')}`);
    const hasReason = last !== null && (this.mayWarn || atMs - last.atMs > 7 * DAY);
    check(warnings.length === 0 || hasReason, `an export warns without a reason: ${warnings[0]}`);
    this.mayWarn = false;
    this.#last = { dir, manifest, atMs };
    this.#unimported.push(this.#last);
  }

  /** Imports the new exports in one command, and judges the copy. */
  async updateCopy() {
    const shop = this.#shop;
    const { site } = shop;
    const exports = this.#unimported.splice(0);
    if (exports.length === 0) return;
    const env = site.envOf();
    const copy = await open(COPY, { ...OPTIONS, env });
    const dirs = exports.map(({ dir }) => dir);
    const [imported] = await copy.backups.import(dirs, { create: true });
    await copy.close();
    if (exports.every(({ manifest }) => manifest.warnings === undefined)) {
      await shop.expectEqual(env, COPY, BigInt(exports.at(-1)!.manifest.tso), 'the copy');
      return site.journal.count('copied');
    }
    check(imported!.warnings !== undefined, 'an import does not repeat the warning of its export');
    site.journal.count('warned');
    // The remedy is a whole export into a new copy.
    this.#last = null;
    await env.fs.remove(COPY);
    await env.fs.syncFolder('/');
  }
}
