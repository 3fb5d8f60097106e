/** The calls by which a client opens a scan or an aggregation, and reads its pages. */
import { toScan } from '../../base/calls/index.ts';
import type { ScanOptions } from '../../base/model/index.ts';
import type { Caller, EmbeddedScanner } from '../../core/engine/index.ts';
import type { ScanPage } from '../../protocol/cellar/index.ts';
import { FoldPages } from './fold_pages.ts';
import type { SessionDependencies, SessionResources } from './session_resources.ts';

const PAGE_ROWS = 10_000;

/** A page of a scan or of a fold. */
type Page = Omit<ScanPage, 'results'> & { readonly results: readonly unknown[] };

export class ScanCalls {
  readonly #deps: SessionDependencies;
  readonly #resources: SessionResources;
  readonly #session: { readonly caller: Caller };
  readonly #isDirect: boolean;

  constructor(
    deps: SessionDependencies,
    resources: SessionResources,
    session: { readonly caller: Caller },
    isDirect: boolean,
  ) {
    this.#deps = deps;
    this.#resources = resources;
    this.#session = session;
    this.#isDirect = isDirect;
  }

  /**
   * Opens a scan and returns its first page. With `wantsAsOf`, a page that is not the last has the
   * TSO at which to resume the scan. With a `FoldSpec`, each page has the groups of its rows.
   */
  async scanOpen(
    table: string,
    options: ScanOptions,
    wantsAsOf?: boolean,
    fold?: unknown,
  ): Promise<Page> {
    const id = this.#resources.newId('scan', this.#resources.requestBytes);
    const { scanBytesMax } = this.#deps.limits;
    const isTooLarge = (options.maxResultSizeBytes ?? 0) > scanBytesMax;
    const bounded = isTooLarge ? { ...options, maxResultSizeBytes: scanBytesMax } : options;
    const scanner =
      fold === undefined
        ? this.#session.caller.scan(table, toScan(bounded))
        : new FoldPages(
            this.#deps.memory,
            this.#session.caller,
            table,
            bounded,
            fold,
            this.#isDirect,
          );
    this.#resources.keep(id, scanner, table, this.#resources.requestBytes);
    const page = await this.scanNext(id);
    return wantsAsOf === true && page.id !== null ? { ...page, asOf: await scanner.asOf() } : page;
  }

  /** Returns the next page. If the scan is known to have ended, it is closed and `id` is null. */
  async scanNext(id: string): Promise<Page> {
    try {
      const scanner = this.#resources.find<EmbeddedScanner | FoldPages>('scan', id);
      const results = (await scanner.fetch(PAGE_ROWS)) ?? [];
      // A scan that was released during the fetch has ended, but not at its last row.
      this.#resources.find('scan', id);
      if (!scanner.hasEnded) return { id, results };
      await this.#resources.release(id);
      return { id: null, results };
    } catch (error) {
      await this.#resources.release(id);
      throw error;
    }
  }
}
