/** Level's iterator as scans of one pinned TSO. A seek starts a new scan of the same TSO. */
import { AbstractIterator } from 'abstract-level';
import type { Result, ScanOptions, Scanner, Table } from '../index.ts';
import { isEmpty, isInRange, keyOf, toRow, toScan, valueOf } from './entries.ts';
import type { Range } from './entries.ts';
import { throwLevelError } from './errors.ts';
import type { ReadAheadOptions } from './options.ts';
import type { Pin } from './snapshot.ts';

/** Read-ahead doubles from the first to the second, so that a seek and one `next` read little. */
const AHEAD_MIN = 4;
const AHEAD_MAX = 1000;

export interface IteratorOptions extends Range, ReadAheadOptions {
  readonly keys: boolean;
  readonly values: boolean;
}

type Entry = [key: Buffer | undefined, value: Buffer | undefined];

export class CellarIterator<Db> extends AbstractIterator<Db, Buffer, Buffer> {
  readonly #table: Table;
  readonly #pin: Pin;
  readonly #range: ScanOptions;
  readonly #hasKeys: boolean;
  readonly #hasValues: boolean;
  /** The scan from the last seek on; null if it has no rows. */
  #scan: ScanOptions | null = null;
  #scanner: Scanner | null = null;
  #isScannerStale = true;
  /** Results read ahead, the next one last. */
  #ahead: Result[] = [];
  #aheadCount = AHEAD_MIN;

  constructor(db: Db, options: IteratorOptions, table: Table, pin: Pin) {
    super(db, options);
    this.#table = table;
    this.#pin = pin;
    const { fillCache, highWaterMarkBytes: bytes } = options;
    this.#range = {
      ...toScan(options),
      cacheBlocks: fillCache !== false,
      ...(Number.isSafeInteger(bytes) && { maxResultSizeBytes: Math.max(1, bytes!) }),
    };
    this.#hasKeys = options.keys;
    this.#hasValues = options.values;
    this.#restart(this.#range);
  }

  async _next(): Promise<Entry | undefined> {
    if (this.#ahead.length === 0) await this.#fill(1);
    const result = this.#ahead.pop();
    return result === undefined ? undefined : this.#toEntry(result);
  }

  async _nextv(size: number): Promise<Entry[]> {
    if (this.#ahead.length === 0) await this.#fill(size);
    const results = this.#ahead.splice(Math.max(0, this.#ahead.length - size));
    return results.reverse().map((result) => this.#toEntry(result));
  }

  /** As in LevelDB's binding, a target outside the range ends the iterator. */
  _seek(target: Buffer): void {
    const start = toRow(target);
    const isInside = isInRange(this.#range, start);
    this.#restart(isInside ? { ...this.#range, start, startInclusive: true } : null);
  }

  async _close(): Promise<void> {
    this.#ahead = [];
    this.#pin.release();
    await this.#scanner?.close();
  }

  #restart(scan: ScanOptions | null): void {
    this.#scan = scan === null || isEmpty(scan) ? null : scan;
    this.#isScannerStale = true;
    this.#ahead = [];
    this.#aheadCount = AHEAD_MIN;
  }

  async #fill(wanted: number): Promise<void> {
    if (this.#isScannerStale) {
      this.#isScannerStale = false;
      await this.#scanner?.close();
      this.#scanner = this.#scan && this.#table.scan({ ...this.#scan, asOf: this.#pin.tso });
    }
    if (this.#scanner === null) return;
    const count = Math.min(Math.max(wanted, this.#aheadCount), AHEAD_MAX);
    this.#aheadCount = Math.min(2 * this.#aheadCount, AHEAD_MAX);
    this.#ahead = (await this.#scanner.nextBatch(count).catch(throwLevelError)).reverse();
  }

  #toEntry(result: Result): Entry {
    return [
      this.#hasKeys ? keyOf(result) : undefined,
      this.#hasValues ? valueOf(result) : undefined,
    ];
  }
}
