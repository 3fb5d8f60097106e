/** Scanners that stay open between requests. HBase: ScannerResource, ScannerInstanceResource. */
import { LATEST, NO_BYTES } from '../../../base/cell/index.ts';
import { toError } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import type { Cell, Result, ScanOptions, Scanner } from '../../../base/model/index.ts';
import { ScannerLeases } from '../scanner_leases.ts';
import { BINARY, MESSAGE_TYPES } from './call.ts';
import type { Call } from './call.ts';
import type { RestDependencies } from './dependencies.ts';
import { NO_CACHE, OK, RestError, codeOf } from './exchange.ts';
import type { RestResponse } from './exchange.ts';
import { SCANNER } from './formats/messages.ts';
import type { RestRow, ScannerSpec } from './formats/messages.ts';
import { bufferOf, parseInteger } from './formats/scalars.ts';
import { parseJsonFilter } from './json_filter.ts';
import { inclusiveOptions } from './reads.ts';
import { historyOptions, rowRange, selectColumns } from './row_spec.ts';
import {
  FETCH_BYTES,
  FETCH_ROWS,
  cellsWithin,
  columnOf,
  respondWithRows,
  toRestRow,
} from './row_stream.ts';

const NO_CONTENT: RestResponse = { status: 204 };

/** The rows and cells that a response may still take. */
interface Allowance {
  rows: number;
  cells: number;
}

/** A scan that can stop within a row. */
class CellScanner {
  /** Only the user who opened the scanner can use it, and only under its table's path. */
  readonly owner: string;
  readonly batch: number;
  readonly #scanner: Scanner;
  readonly #rowBytesMax: number;
  #fetched: Result[] = [];
  /** The cells of the current row, and how many of them were returned. */
  #row: Cell[] = [];
  #taken = 0;
  #failure: Error | null = null;

  constructor(scanner: Scanner, options: { owner: string; batch: number; rowBytesMax: number }) {
    this.#scanner = scanner;
    this.owner = options.owner;
    this.batch = options.batch;
    this.#rowBytesMax = options.rowBytesMax;
  }

  /** Returns the next cells by row and deducts them from `left`; none at the end of the scan. */
  async take(left: Allowance): Promise<Cell[][]> {
    // A scan that has failed is closed, and would look complete to a client that retries.
    if (this.#failure !== null) throw this.#failure;
    try {
      if (this.#taken === this.#row.length && this.#fetched.length === 0) {
        this.#fetched = await this.#scanner.nextBatch(Math.min(left.rows, left.cells, FETCH_ROWS));
      }
      return this.#takeFetched(left);
    } catch (error) {
      this.#failure = toError(error);
      throw error;
    }
  }

  #takeFetched(left: Allowance): Cell[][] {
    const rows: Cell[][] = [];
    while (left.rows > 0 && left.cells > 0) {
      if (this.#taken === this.#row.length) {
        const result = this.#fetched.shift();
        this.#row = result === undefined ? [] : cellsWithin(result, this.#rowBytesMax);
        this.#taken = 0;
        if (result === undefined) break;
      }
      const cells = this.#row.slice(this.#taken, this.#taken + left.cells);
      this.#taken += cells.length;
      left.rows--;
      left.cells -= cells.length;
      rows.push(cells);
    }
    return rows;
  }

  close(): Promise<void> {
    return this.#scanner.close();
  }
}

const ownerOf = (call: Call): string => `${call.name}/${call.request.caller.name}`;

/** Returns the number if it is positive, and else `absent`. */
const positive = (count: number | undefined, absent: number): number =>
  count !== undefined && count > 0 ? count : absent;

export class Scanners {
  readonly #deps: RestDependencies;
  readonly #leases: ScannerLeases<CellScanner>;

  constructor(deps: RestDependencies, env: Pick<Env, 'clock' | 'timers' | 'random'>) {
    this.#deps = deps;
    this.#leases = new ScannerLeases(env, deps.memory, deps.limits);
  }

  /** `PUT /table/scanner`. As in HBase, a missing table is reported by the first read. */
  async open(call: Call): Promise<RestResponse> {
    const { connection, limits } = this.#deps;
    const spec = await call.read(SCANNER);
    const options = { ...scanOptions(spec), ...historyOptions(call) };
    const scanner = new CellScanner(connection.table(call.name).scan(options), {
      owner: ownerOf(call),
      batch: positive(spec.batch, Infinity),
      rowBytesMax: limits.responseBytesMax,
    });
    const id = this.#leases.add(scanner, call.bodyBytes);
    return { status: 201, headers: { Location: `${call.url}/${id.toString(16)}` } };
  }

  /** `GET /table/scanner/id?n=rows&c=cells`: the next cells, or 204 at the end. */
  async next(call: Call): Promise<RestResponse> {
    const type = call.accept([BINARY, ...MESSAGE_TYPES]);
    if (type === BINARY) return this.#nextValue(call);
    const batch = await this.#use(call, (scanner) => Promise.resolve(scanner.batch));
    const left = {
      rows: positive(call.parameter('n', parseInteger), Infinity),
      cells: positive(call.parameter('c', parseInteger), batch),
    };
    return respondWithRows(this.#rows(call, left), { type, headers: NO_CACHE, empty: NO_CONTENT });
  }

  async *#rows(call: Call, left: Allowance): AsyncGenerator<RestRow[]> {
    while (left.rows > 0 && left.cells > 0) {
      const rows = await this.#use(call, (scanner) => scanner.take(left));
      if (rows.length === 0) return;
      yield rows.map(toRestRow);
    }
  }

  async #nextValue(call: Call): Promise<RestResponse> {
    const rows = await this.#use(call, (scanner) => scanner.take({ rows: 1, cells: 1 }));
    const cell = rows[0]?.[0];
    if (cell === undefined) return NO_CONTENT;
    const headers = {
      ...NO_CACHE,
      'Content-Type': BINARY,
      'X-Row': bufferOf(cell.row).toString('base64'),
      'X-Column': columnOf(cell).toString('base64'),
      'X-Timestamp': String(cell.ts),
    };
    return { status: 200, headers, body: cell.value };
  }

  /** `DELETE /table/scanner/id`. */
  async release(call: Call): Promise<RestResponse> {
    await this.#use(call, () => Promise.resolve());
    await this.#leases.release(idOf(call)).catch(ignoreUnknown);
    return OK;
  }

  /** Throws RestError: 404 for a scanner that is not open, 410 if its table was disabled. */
  async #use<T>(call: Call, work: (scanner: CellScanner) => Promise<T>): Promise<T> {
    try {
      return await this.#leases.use(idOf(call), (scanner) => {
        if (scanner.owner !== ownerOf(call)) throw new RestError(404);
        return work(scanner);
      });
    } catch (error) {
      if (codeOf(error) === 'TableNotEnabledException') {
        await this.#leases.release(idOf(call)).catch(ignoreUnknown);
        throw new RestError(410, 'the table is disabled, and the scanner was closed');
      }
      ignoreUnknown(error);
      throw new RestError(404);
    }
  }

  close(): Promise<void> {
    return this.#leases.close();
  }
}

const idOf = ({ tail }: Call): number =>
  /^[\da-f]{1,8}$/.test(tail) ? Number.parseInt(tail, 16) : NaN;

function ignoreUnknown(error: unknown): void {
  if (codeOf(error) !== 'UnknownScannerException') throw error;
}

/** Unlike every other read, a scanner returns all versions by default. */
function scanOptions(spec: ScannerSpec): ScanOptions {
  if (spec.labels.length > 0) throw new RestError(400, 'visibility labels are not supported');
  return {
    ...rowRange(spec.startRow ?? NO_BYTES, spec.endRow ?? NO_BYTES),
    // Clients send `includeStopRow: false` by default, also with equal bounds.
    ...inclusiveOptions(spec.includeStartRow, spec.includeStopRow === true || undefined),
    ...selectColumns(spec.column),
    timeRange: { min: spec.startTime ?? 0n, max: spec.endTime ?? LATEST },
    versions: spec.maxVersions ?? Infinity,
    ...(spec.filter !== undefined &&
      spec.filter !== '' && { filter: parseJsonFilter(spec.filter) }),
    ...(spec.limit !== undefined && spec.limit > 0 && { limit: spec.limit }),
    cacheBlocks: spec.cacheBlocks ?? true,
    maxResultSizeBytes: FETCH_BYTES,
  };
}
