/** Hands the records of a store without a WAL to its open readers. It keeps no other records. */
import { Batch } from './batch.ts';
import { LogRecord } from './record.ts';
import { RecordWriter } from './record_writer.ts';
import type { RecordHead } from './record_writer.ts';
import { commitSizeMax } from './format.ts';
import { LABEL_BYTES_MAX } from '../mutation/index.ts';

/** A reader that is further behind loses its records. All queues share a record's bytes. */
const QUEUE_BYTES_MAX = 32 * 1024 * 1024;
/** About the heap that a queued record takes beside its bytes. */
const RECORD_OVERHEAD_BYTES = 256;

/** The records that one reader has yet to read. */
export class RecordQueue {
  /** Set once the queue has overflowed. It then stays empty. */
  isLost = false;
  readonly #record = new LogRecord();
  readonly #open: Set<RecordQueue>;
  #incoming: Uint8Array[] = [];
  /** Older than `#incoming`, and in reverse order. */
  #outgoing: Uint8Array[] = [];
  #bytes = 0;

  constructor(open: Set<RecordQueue>) {
    this.#open = open.add(this);
  }

  push(bytes: Uint8Array): void {
    this.#incoming.push(bytes);
    this.#bytes += bytes.length + RECORD_OVERHEAD_BYTES;
    if (this.#bytes <= QUEUE_BYTES_MAX) return;
    this.isLost = true;
    this.close();
  }

  /** Returns the next record, which is valid until the next call, or null if there is none. */
  next(): LogRecord | null {
    if (this.#outgoing.length === 0) this.#outgoing = this.#incoming.splice(0).reverse();
    const bytes = this.#outgoing.pop();
    if (bytes === undefined) return null;
    this.#bytes -= bytes.length + RECORD_OVERHEAD_BYTES;
    this.#record.load(bytes, 0, 0);
    return this.#record;
  }

  close(): void {
    this.#open.delete(this);
    this.#incoming = [];
    this.#outgoing = [];
  }
}

export class RecordQueues {
  /** Its notes of commits that skip the log go into the next record. */
  readonly writer: RecordWriter = new RecordWriter();
  readonly #open = new Set<RecordQueue>();
  #batch: Batch | null = null;

  get hasReaders(): boolean {
    return this.#open.size > 0;
  }

  /** Returns a queue of all later records. The caller closes it. */
  open(): RecordQueue {
    return new RecordQueue(this.#open);
  }

  /** Queues a record. Each of `parts` makes one call of `writer`, with `cellBytes` in all. */
  append(head: RecordHead, parts: readonly (() => void)[], cellBytes: number): void {
    const batch = (this.#batch ??= new Batch());
    const { length } = parts;
    const labelLength = LABEL_BYTES_MAX;
    batch.ensure(commitSizeMax({ cellBytes, cellCount: length, groupCount: length, labelLength }));
    this.writer.begin(batch, batch.buf.length, head);
    for (const write of parts) write();
    const bytes = Buffer.from(batch.buf.subarray(0, this.writer.end()));
    batch.restart(0, 0);
    for (const queue of this.#open) queue.push(bytes);
  }
}
