/**
 * The log of a store without a WAL. It reports each commit as durable at once, and makes records
 * only while a watch reads them.
 */
import type { CommitLog } from './commit_queue.ts';
import { FSYNC_WAL } from '../../mutation/index.ts';
import { KIND_SKIPPED, RecordQueues, TABLE_ID_SIZE } from '../../wal/index.ts';
import type { RecordHead } from '../../wal/index.ts';
import type { ReadPoint } from '../state/read_point.ts';

export class MemoryLog implements CommitLog {
  readonly queues: RecordQueues = new RecordQueues();
  readonly #readPoint: ReadPoint;
  #head: RecordHead | null = null;
  /** The commit's body, which is encoded once its size is known; null without a reader. */
  #parts: (() => void)[] | null = null;
  #bodyBytes = 0;

  constructor(readPoint: ReadPoint) {
    this.#readPoint = readPoint;
  }

  roomFor(): boolean {
    return true;
  }

  async makeRoom(): Promise<void> {
    // `roomFor` is always true.
  }

  begin(head: RecordHead): void {
    this.#head = head;
    this.#parts = this.queues.hasReaders ? [] : null;
    this.#bodyBytes = 0;
  }

  group(tableId: number, familyId: number): void {
    const { writer } = this.queues;
    this.#parts?.push(writer.group.bind(writer, tableId, familyId));
  }

  edit(buf: Uint8Array, at: number, length: number, words?: DataView, cells?: number): void {
    const { writer } = this.queues;
    this.#parts?.push(writer.edit.bind(writer, buf, at, length, words, cells));
    this.#bodyBytes += length;
  }

  end(): void {
    const head = this.#head!;
    if (this.#parts !== null) this.queues.append(head, this.#parts, this.#bodyBytes);
    this.#parts = null;
    this.#advance(head.tsoHigh, head.tsoLow);
  }

  skippedTable(tableId: number): void {
    if (this.queues.hasReaders) this.queues.writer.skippedTables.add(tableId);
  }

  skipped(tsoHigh: number, tsoLow: number): void {
    if (this.queues.hasReaders) {
      const { writer } = this.queues;
      writer.skip(tsoHigh, tsoLow);
      const bodyBytes = writer.skippedTables.size * TABLE_ID_SIZE;
      const body = writer.putSkippedTables.bind(writer, bodyBytes);
      this.queues.append(headOf(KIND_SKIPPED, tsoHigh, tsoLow), [body], bodyBytes);
    }
    this.#advance(tsoHigh, tsoLow);
  }

  appendControl(kind: number, tsoHigh: number, tsoLow: number, body: Uint8Array): void {
    const { writer } = this.queues;
    this.begin(headOf(kind, tsoHigh, tsoLow));
    this.#parts?.push(writer.bytes.bind(writer, body, 0, body.length));
    this.#bodyBytes = body.length;
    this.end();
  }

  #advance(high: number, low: number): void {
    this.#readPoint.advanced(high, low, high, low);
  }
}

const headOf = (kind: number, tsoHigh: number, tsoLow: number): RecordHead => ({
  kind,
  tsoHigh,
  tsoLow,
  nonce: null,
  label: null,
  durability: FSYNC_WAL,
});
