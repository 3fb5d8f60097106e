/** Encodes a SequenceFile, whose format sequence_file.ts specifies. */
import { NO_BYTES, NO_WORDS, copyRange, u32, wordsOf } from '../../../base/cell/index.ts';
import { putVlong } from '../../../base/codec/index.ts';
import { ProtoWriter } from '../../../protocol/hbase/index.ts';
import { KEY_CLASS, MAGIC, SYNC_ESCAPE, SYNC_SIZE, VALUE_CLASS } from './sequence_file.ts';
import type { SequenceCodec } from './sequence_file.ts';

/** The size of each length in a record, and of the escape before a sync mark. */
const LENGTH_SIZE = 4;
/** The lengths of the record and of its key. */
const RECORD_HEADER = 2 * LENGTH_SIZE;
/** Hadoop 3: SequenceFile.SYNC_INTERVAL. */
const SYNC_INTERVAL: number = 5 * 1024 * (LENGTH_SIZE + SYNC_SIZE);
/** Hadoop: io.seqfile.compress.blocksize. */
const BLOCK_BYTES = 1_000_000;
/** Uncompressed records are due at this size. With a scan's last page, they stay near 1 MB. */
const CHUNK_BYTES: number = 768 * 1024;
const BUFFER_SIZE_MIN: number = 64 * 1024;

function encodeVint(value: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(5);
  return bytes.subarray(0, putVlong(bytes, 0, 0, value));
}

function encodeText(text: string): Uint8Array {
  const bytes = Buffer.from(text, 'utf8');
  return Buffer.concat([encodeVint(bytes.length), bytes]);
}

/** For each record, call `beginRecord`, append the value to `records`, and call `endRecord`. */
export class SequenceFileWriter {
  /** The records that were not yet taken or, with a codec, those of the open block. */
  readonly records: ProtoWriter = new ProtoWriter(BUFFER_SIZE_MIN);
  readonly #codec: SequenceCodec | null;
  /** The sync mark with its escape. */
  readonly #sync: Buffer = Buffer.alloc(LENGTH_SIZE + SYNC_SIZE);
  /** The header and the compressed blocks that were not yet taken. */
  readonly #pieces: Uint8Array[];
  /** The buffer of the records that were taken last. */
  #spare: Buffer | null = null;
  #buf: Uint8Array = NO_BYTES;
  #words: DataView = NO_WORDS;
  #recordAt = 0;
  /** The bytes since the start of the last sync mark. With a codec, only keys and values count. */
  #sinceSync = 0;
  #hasBlock = false;

  /** `sync` are 16 random bytes. Without a codec, records are not compressed. */
  constructor(codec: SequenceCodec | null, sync: Uint8Array) {
    this.#codec = codec;
    this.#sync.set(sync, this.#sync.writeUInt32BE(SYNC_ESCAPE));
    this.#pieces = [
      MAGIC,
      encodeText(KEY_CLASS),
      encodeText(VALUE_CLASS),
      ...(codec === null
        ? [Uint8Array.of(0, 0)]
        : [Uint8Array.of(1, 1), encodeText(codec.className)]),
      new Uint8Array(LENGTH_SIZE),
      sync,
    ];
  }

  /** Whether `take` has enough bytes for a write. */
  get isDue(): boolean {
    return this.#codec === null ? this.records.at >= CHUNK_BYTES : this.#hasBlock;
  }

  /** Begins the record of the row key at `rowAt` of `buf`. `words` is a view of `buf`, or null. */
  beginRecord(buf: Uint8Array, words: DataView | null, rowAt: number, rowLength: number): void {
    const { records } = this;
    records.reserve(this.#sync.length + RECORD_HEADER + LENGTH_SIZE + rowLength);
    if (this.#sinceSync >= SYNC_INTERVAL && this.#codec === null) {
      records.buf.set(this.#sync, records.at);
      records.at += this.#sinceSync = this.#sync.length;
    }
    const keyAt = (this.#recordAt = records.at) + RECORD_HEADER;
    const to = this.#recordWords();
    to.setInt32(keyAt - LENGTH_SIZE, LENGTH_SIZE + rowLength);
    to.setInt32(keyAt, rowLength);
    copyRange(buf, words, rowAt, records.buf, to, keyAt + LENGTH_SIZE, rowLength);
    records.at = keyAt + LENGTH_SIZE + rowLength;
  }

  endRecord(): void {
    const length = this.records.at - this.#recordAt - RECORD_HEADER;
    this.#recordWords().setInt32(this.#recordAt, length);
    if (this.#codec === null) this.#sinceSync += RECORD_HEADER + length;
    else if ((this.#sinceSync += length) >= BLOCK_BYTES) this.#endBlock(this.#codec);
  }

  #recordWords(): DataView {
    const { buf } = this.records;
    if (buf !== this.#buf) this.#words = wordsOf((this.#buf = buf));
    return this.#words;
  }

  #endBlock(codec: SequenceCodec): void {
    const records = this.records.take();
    const keys: Uint8Array[] = [];
    const values: Uint8Array[] = [];
    for (let at = 0, end; at < records.length; at = end) {
      const valueAt = at + RECORD_HEADER + u32(records, at + LENGTH_SIZE);
      end = at + RECORD_HEADER + u32(records, at);
      keys.push(records.subarray(at + RECORD_HEADER, valueAt));
      values.push(records.subarray(valueAt, end));
    }
    const parts = [keys, values]
      .flatMap((pieces) => [pieces.map(({ length }) => encodeVint(length)), pieces])
      .map((pieces) => codec.compress(Buffer.concat(pieces)))
      .flatMap((packed) => [encodeVint(packed.length), packed]);
    this.#pieces.push(Buffer.concat([this.#sync, encodeVint(keys.length), ...parts]));
    this.records.at = this.#sinceSync = 0;
    this.#hasBlock = true;
  }

  /** Returns the file's next bytes. They are valid until a record follows the next `take`. */
  take(): Uint8Array[] {
    const { records } = this;
    if (this.#codec === null) {
      const { buf } = records;
      this.#pieces.push(records.take());
      records.buf = this.#spare ?? Buffer.allocUnsafe(2 * CHUNK_BYTES);
      records.at = 0;
      this.#spare = buf;
    }
    this.#hasBlock = false;
    return this.#pieces.splice(0);
  }

  /** Ends the file, and returns its last bytes. */
  finish(): Uint8Array[] {
    if (this.#codec !== null && this.records.at > 0) this.#endBlock(this.#codec);
    return [...this.#pieces, this.records.take()];
  }
}
