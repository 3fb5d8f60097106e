/** Level's iterator as scans of one pinned TSO. A seek starts a new scan of the same TSO. */
import { AbstractIterator } from 'abstract-level';
import type { Result, ScanOptions, Scanner, Table } from '../index.ts';
import { copyRow, isEmpty, isInRange, keyOf, toScan, valueOf } from './entries.ts';
import type { Range } from './entries.ts';
import { abortError, throwLevelError } from './errors.ts';
import { wrapMethod } from './methods.ts';
import type { ReadAheadOptions } from './options.ts';
import type { Pin } from './snapshot.ts';

/** Read-ahead doubles from the first to the second, so that a seek and one `next` read little. */
const AHEAD_MIN = 4;
const AHEAD_MAX = 1000;

export interface IteratorOptions extends Range, ReadAheadOptions {
  readonly keys: boolean;
  readonly values: boolean;
  readonly signal?: AbortSignal;
  /** Set by `noteTextEncodings`. */
  readonly decodesText: { readonly keys: boolean; readonly values: boolean };
}

/** The built-in encodings of text, as `abstract-level` names them on top of a store of bytes. */
const TEXT_ENCODINGS: ReadonlySet<unknown> = new Set(['utf8+buffer', 'json+buffer']);

/**
 * Makes the class of a database or sublevel note whether an iterator's caller gets text. Only the
 * outermost iterator knows, because it asks the ones below it for bytes.
 */
export function noteTextEncodings(prototype: object): void {
  const isText = (options: object, encoding: 'keyEncoding' | 'valueEncoding'): boolean => {
    const symbol = Reflect.get(AbstractIterator, encoding) as symbol;
    return TEXT_ENCODINGS.has((Reflect.get(options, symbol) as { name: string } | undefined)?.name);
  };
  for (const name of ['_iterator', '_keys', '_values']) {
    wrapMethod(
      prototype,
      name,
      (method) =>
        function (given) {
          const options = given as { decodesText?: IteratorOptions['decodesText'] };
          options.decodesText ??= {
            keys: isText(options, 'keyEncoding'),
            values: isText(options, 'valueEncoding'),
          };
          return method.call(this, options);
        },
    );
  }
}

type Entry = [key: Buffer | undefined, value: Buffer | undefined];

export class CellarIterator<Db> extends AbstractIterator<Db, Buffer, Buffer> {
  readonly #table: Table;
  readonly #pin: Pin;
  readonly #range: ScanOptions;
  readonly #options: IteratorOptions;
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
    this.#options = options;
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
    const start = copyRow(target);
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

  /** Reads ahead. Throws LEVEL_ABORTED if the iterator's signal was aborted meanwhile. */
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
    if (this.#options.signal?.aborted === true) throw abortError();
  }

  #toEntry(result: Result): Entry {
    const { keys, values, decodesText } = this.#options;
    return [
      keys ? keyOf(result, decodesText.keys) : undefined,
      values ? valueOf(result, decodesText.values) : undefined,
    ];
  }
}
