/** A scan on a Cellar server. If its socket is lost, it goes on at the same read point. */
import { compareBytes } from '../../base/cell/index.ts';
import type { PageSource, Peeked, ScanRequest } from '../../base/calls/index.ts';
import type { FilterSpec, Result, Scanner } from '../../base/model/index.ts';
import type { ScanPage } from '../../protocol/cellar/index.ts';
import { hasFilterOfType, toScanFilter } from '../portable_filter.ts';
import { codeOf } from '../rpc/session.ts';
import { ScanPosition, remoteScanner } from '../scanner.ts';
import { scanOptions } from './arguments.ts';
import type { Invoker } from './invoker.ts';
import { isPlainRead } from './local_reads.ts';
import type { LocalTable } from './local_reads.ts';

/** What these filters pass depends on the rows that they have seen before. */
const WITH_STATE: readonly FilterSpec['type'][] = ['PageFilter', 'WhileMatchFilter'];

/** Returns the scanner. Throws as `toScanFilter` does. */
export function scanRemotely(invoker: Invoker, table: string, request: ScanRequest): Scanner {
  return remoteScanner(new ServerScan(invoker, table, request), request.spec);
}

class ServerScan implements PageSource {
  readonly #invoker: Invoker;
  readonly #table: string;
  readonly #position: ScanPosition;
  /** It resumes from its first row, and passes over those that the caller has. */
  readonly #startsOver: boolean;
  #request: ScanRequest;
  #id: string | null = null;
  #isOver = false;

  constructor(invoker: Invoker, table: string, request: ScanRequest) {
    const filter = toScanFilter(request.spec);
    this.#invoker = invoker.withSignal(request.spec.signal);
    this.#table = table;
    this.#request = request;
    this.#position = new ScanPosition(request.spec);
    this.#startsOver = filter !== null && hasFilterOfType(filter, WITH_STATE);
  }

  peekAll(limit: number): Peeked | null {
    const request = this.#request;
    if (request.spec.onlyValues !== true) return null;
    const held = this.#invoker.heldForRead();
    if (held !== null) return held.peek(this.#table, request, limit);
    if (!isPlainRead(request.spec)) return null;
    return this.#invoker.peekLocally(this.#table, (table) => table.peek(request, limit));
  }

  async fetch(): Promise<Result[] | null> {
    if (this.#isOver) return null;
    const { id, results } = await this.#page();
    this.#id = id;
    if (id === null || this.#isOver) this.close();
    const page: Result[] = [];
    for (const received of results) {
      if (this.#startsOver && this.#isPassed(received.row)) continue;
      const result = this.#position.unseen(received);
      if (result !== null && this.#position.accept(result)) page.push(result);
    }
    return page;
  }

  #isPassed(row: Uint8Array): boolean {
    const { from, to } = this.#position;
    return compareBytes(row, from) < 0 || (to.length > 0 && compareBytes(row, to) >= 0);
  }

  async #page(): Promise<ScanPage> {
    const position = this.#position;
    const { asOf } = this.#request;
    let { spec } = this.#request;
    if (this.#id !== null) {
      try {
        return await this.#invoker.read<ScanPage>(['session'], 'scanNext', this.#id);
      } catch (error) {
        // A scanner does not outlive its socket.
        if (codeOf(error) !== 'ConnectionException') throw error;
      }
      position.resume();
      if (position.isDone) return { id: null, results: [] };
      const { from, to, rowsLeft: limit } = position;
      if (!this.#startsOver) spec = { ...spec, from, to, limit };
    }
    const wantsAsOf = (asOf ?? 'now') === 'now' && !spec.readUncommitted;
    const ask = (invoker: Invoker): Promise<ScanPage> =>
      invoker.read(['session'], 'scanOpen', this.#table, scanOptions({ spec, asOf }), wantsAsOf);
    const read = async (table: LocalTable): Promise<ScanPage> => ({
      id: null,
      results: await table.scan({ spec, asOf }),
    });
    const page = await (this.#id === null && isPlainRead(spec)
      ? this.#invoker.readLocally(this.#table, null, read, ask)
      : ask(this.#invoker));
    if (page.asOf !== undefined) this.#request = { spec, asOf: page.asOf };
    return page;
  }

  close(): void {
    this.#isOver = true;
    if (this.#id !== null) void this.#invoker.release(this.#id);
    this.#id = null;
  }
}
