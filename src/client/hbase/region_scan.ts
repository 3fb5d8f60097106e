/** A scan over the native protocol: region by region, reopened wherever its scanner is lost. */
import type { PageSource } from '../../base/calls/index.ts';
import { NO_BYTES, equalBytes } from '../../base/cell/index.ts';
import type { Result, ScanSpec } from '../../base/model/index.ts';
import { joinResults, readScanResponse, writeScan } from '../../protocol/hbase/client/index.ts';
import type { RpcRequest, ScanResponse } from '../../protocol/hbase/client/index.ts';
import { ProtoWriter } from '../../protocol/hbase/index.ts';
import type { Limits } from '../options.ts';
import { codeOf } from '../rpc/session.ts';
import type { Operation } from '../rpc/session.ts';
import { ScanPosition, sliceResult } from '../scanner.ts';
import type { Cluster } from './cluster.ts';
import { CLIENT_SERVICE } from './locator.ts';
import type { Location } from './locator.ts';

const SCAN: Uint8Array = Buffer.from('Scan');
const ROWS_MAX = 0x7fffffff;
/** The lease ends a scanner whose server does not respond to its close. */
const CLOSE_LIMITS: Limits = { timeoutMs: 1000, signal: undefined };

/** These are do-not-retry errors, but only for the scanner: a new one continues the scan. */
const SCANNER_LOST: ReadonlySet<string> = new Set([
  'UnknownScannerException',
  'ScannerResetException',
  'OutOfOrderScannerNextException',
  'LeaseException',
]);

interface OpenScanner {
  readonly location: Location;
  readonly id: bigint;
  nextCall: number;
}

export class RegionScan implements PageSource {
  /** The scan belongs to an operation that has begun, which `close` lets finish. */
  isPart = false;
  readonly #cluster: Cluster;
  readonly #table: string;
  readonly #limits: Limits;
  readonly #options: Uint8Array;
  readonly #batch: number;
  readonly #position: ScanPosition;
  #scanner: OpenScanner | null = null;
  /** The parts of a row that the server has cut, and the number of their cells. */
  #parts: Result[] = [];
  #partCells = 0;
  #hasBegun = false;
  #isClosed = false;

  /** `options` come from `encodeScanOptions`. */
  constructor(
    cluster: Cluster,
    table: string,
    limits: Limits,
    spec: ScanSpec,
    options: Uint8Array,
  ) {
    this.#cluster = cluster;
    this.#table = table;
    this.#limits = limits;
    this.#options = options;
    this.#batch = spec.batch;
    this.#position = new ScanPosition(spec);
  }

  async fetch(): Promise<Result[] | null> {
    if (this.#hasBegun && this.#position.isDone) return null;
    const what = `scan of table '${this.#table}'`;
    return this.#cluster.session.run(what, this.#limits, (op) => this.#fetch(op), this.isPart);
  }

  async #fetch(op: Operation): Promise<Result[] | null> {
    const { locator } = this.#cluster;
    const position = this.#position;
    for (; !this.#isClosed; await op.pause()) {
      const { from, to, reversed } = position;
      const location =
        this.#scanner?.location ??
        (await locator.locate(op, this.#table, reversed ? to : from, reversed));
      this.#hasBegun = true;
      if (position.isDone) return null;
      let response: ScanResponse;
      try {
        response = await op.call(
          location.address,
          CLIENT_SERVICE,
          this.#request(location),
          readScanResponse,
        );
      } catch (failure) {
        const isLost = this.#scanner !== null && SCANNER_LOST.has(codeOf(failure));
        this.#closeScanner();
        this.#parts = [];
        this.#partCells = 0;
        position.resume();
        if (position.isDone) return null;
        await locator.failed(op, location, failure);
        if (!isLost) op.judge(failure, true);
        continue;
      }
      return this.#take(location, response);
    }
    return null;
  }

  #request(location: Location): RpcRequest {
    const writer = new ProtoWriter();
    const scanner = this.#scanner;
    if (scanner === null) {
      writer.bytes(1, location.specifier);
      writeScan(writer, 2, this.#position, this.#options);
    } else {
      writer.bigint(3, scanner.id);
      writer.count(6, scanner.nextCall++);
    }
    writer.uint32(4, ROWS_MAX);
    // Servers send heartbeats only to clients that also take partial rows.
    writer.bool(7, true);
    writer.bool(8, true);
    if (this.#position.rowsLeft < ROWS_MAX) writer.uint32(11, this.#position.rowsLeft);
    return { method: SCAN, message: writer.take(), cells: NO_BYTES, priority: 0 };
  }

  #take(location: Location, response: ScanResponse): Result[] {
    const position = this.#position;
    const page: Result[] = [];
    for (const received of response.results) {
      const result = position.unseen(received);
      if (result !== null) this.#assemble(result, page);
    }
    if (response.hasMore && response.hasMoreInRegion) {
      this.#scanner ??= { location, id: response.scannerId, nextCall: 0 };
      if (this.#isClosed || position.isDone) this.#closeScanner();
      return page;
    }
    this.#scanner = null;
    this.#emitParts(page, true);
    const border = position.reversed ? location.startKey : location.endKey;
    position.passRegion(response.hasMore ? border : NO_BYTES);
    return page;
  }

  /** Joins the server's parts into whole rows, or into parts of exactly `batch` cells. */
  #assemble(result: Result, page: Result[]): void {
    const first = this.#parts[0];
    if (first === undefined && !result.partial) {
      if (this.#position.accept(result)) page.push(result);
      return;
    }
    // A part may be flagged as partial although its row has no more cells.
    if (first !== undefined && !equalBytes(first.row, result.row)) this.#emitParts(page, true);
    this.#parts.push(result);
    this.#partCells += result.size;
    if (!result.partial || this.#partCells > this.#batch) this.#emitParts(page, !result.partial);
  }

  /** Until the row ends, its last cells are held back: whether more follow is not yet known. */
  #emitParts(page: Result[], isRowEnd: boolean): void {
    if (this.#parts.length === 0) return;
    let rest = joinResults(this.#parts, false);
    while (rest.size > this.#batch) {
      const part = sliceResult(rest, 0, this.#batch, true);
      if (this.#position.accept(part)) page.push(part);
      rest = sliceResult(rest, this.#batch, rest.size, false);
    }
    if (isRowEnd && this.#position.accept(rest)) page.push(rest);
    this.#parts = isRowEnd ? [] : [rest];
    this.#partCells = isRowEnd ? 0 : rest.size;
  }

  close(): void {
    this.#isClosed = true;
    this.#closeScanner();
  }

  #closeScanner(): void {
    const scanner = this.#scanner;
    const { session } = this.#cluster;
    this.#scanner = null;
    if (scanner === null) return;
    const writer = new ProtoWriter(32);
    writer.bigint(3, scanner.id);
    writer.uint32(4, 0);
    writer.bool(5, true);
    const request = { method: SCAN, message: writer.take(), cells: NO_BYTES, priority: 0 };
    const send = (op: Operation): Promise<void> =>
      op.call(scanner.location.address, CLIENT_SERVICE, request, () => undefined);
    session.run('close of a scanner', CLOSE_LIMITS, send).catch(() => undefined);
  }
}
