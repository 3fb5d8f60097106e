/** Scans on a Cellar server, and the options of reads as they can be sent. */
import { normalizeScan } from '../../model/index.ts';
import type { ReadOptions, Result, ScanOptions, Scanner } from '../../model/index.ts';
import { copyArgument } from '../../model/argument_copy.ts';
import { toFilterSpec } from '../portable_filter.ts';
import { codeOf } from '../rpc/session.ts';
import { RemoteScanner, ScanPosition } from '../scanner.ts';
import type { PageSource } from '../scanner.ts';
import type { Invoker } from './invoker.ts';

/** Returns the options. Throws UnsupportedOperationException for a filter that is code. */
export function sendableRead<T extends Pick<ReadOptions, 'filter'> | undefined>(options: T): T {
  if (options?.filter !== undefined) toFilterSpec(options.filter);
  return options;
}

/** One page of a scan. The server has closed the scanner if `id` is null. */
interface Page {
  readonly id: string | null;
  readonly results: Result[];
  /** In a first page that was asked for it: the moment that the scan reads. */
  readonly asOf?: bigint;
}

export function scanRemotely(
  invoker: Invoker,
  table: string,
  options: ScanOptions | undefined,
): Scanner {
  const spec = normalizeScan(sendableRead(options));
  return new RemoteScanner(
    new ServerScan(invoker, table, copyArgument(options ?? {}), new ScanPosition(spec)),
    spec,
  );
}

class ServerScan implements PageSource {
  readonly #invoker: Invoker;
  readonly #table: string;
  readonly #position: ScanPosition;
  #options: ScanOptions;
  #id: string | null = null;
  #isOver = false;

  constructor(invoker: Invoker, table: string, options: ScanOptions, position: ScanPosition) {
    this.#invoker = invoker;
    this.#table = table;
    this.#options = options;
    this.#position = position;
  }

  async fetch(): Promise<Result[] | null> {
    if (this.#isOver) return null;
    const { id, results } = await this.#page();
    this.#id = id;
    if (id === null || this.#isOver) this.close();
    const page: Result[] = [];
    for (const received of results) {
      const result = this.#position.unseen(received);
      if (result !== null && this.#position.accept(result)) page.push(result);
    }
    return page;
  }

  async #page(): Promise<Page> {
    if (this.#id !== null) {
      try {
        return await this.#invoker.read<Page>(['session'], 'scanNext', this.#id);
      } catch (error) {
        // A scanner does not outlive its socket.
        if (codeOf(error) !== 'ConnectionException') throw error;
      }
      this.#position.resume();
      if (this.#position.isDone) return { id: null, results: [] };
      this.#options = resumed(this.#options, this.#position);
    }
    // A shared folder's scan reads one moment, whoever holds the folder.
    const { asOf = 'now', isolation } = this.#options;
    const wantsAsOf =
      this.#invoker.folder !== null && asOf === 'now' && isolation !== 'READ_UNCOMMITTED';
    const page = await this.#invoker.read<Page>(
      ['session'],
      'scanOpen',
      this.#table,
      this.#options,
      wantsAsOf,
    );
    if (page.asOf !== undefined) this.#options = { ...this.#options, asOf: page.asOf };
    return page;
  }

  close(): void {
    this.#isOver = true;
    if (this.#id !== null) void this.#invoker.release(this.#id);
    this.#id = null;
  }
}

function resumed(
  options: ScanOptions,
  { from, to, reversed, rowsLeft }: ScanPosition,
): ScanOptions {
  // A bound just after a row is sent as that row: with its zero byte it may be too long for a row.
  const bound = (row: Uint8Array, isLower: boolean): [Uint8Array, boolean] =>
    row.length > 1 && row.at(-1) === 0 ? [row.subarray(0, -1), !isLower] : [row, isLower];
  const [start, startInclusive] = reversed ? bound(to, false) : bound(from, true);
  const [stop, stopInclusive] = reversed ? bound(from, true) : bound(to, false);
  const rest = { ...options, start, startInclusive, stop, stopInclusive, limit: rowsLeft };
  delete rest.prefix;
  return rest;
}
