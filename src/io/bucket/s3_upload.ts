/** Uploads an object of unknown size in bounded memory: by one request if it is small, else in parts. */
import type { Sink } from './bucket.ts';
import { md5Of } from './s3_client.ts';
import type { Call } from './s3_client.ts';

/** S3 takes at most 10,000 parts, of at least 5 MiB. */
const PART_BYTES: number = 8 << 20;
/** Beyond 39 GiB the size doubles after every so many parts, which is enough for 4 TiB. */
const EQUAL_PARTS = 5000;
const DOUBLING_PARTS = 550;
const PARTS_AT_ONCE = 3;

type Send = <T>(call: Call<T>) => Promise<T>;

/** The buffers of finished uploads. Without reuse, many would wait for the garbage collector. */
export type SpareBuffers = WeakRef<Buffer>[];

export class S3Upload implements Sink {
  readonly #send: Send;
  readonly #spare: SpareBuffers;
  readonly #parts: { PartNumber: number; ETag?: string | undefined }[] = [];
  /** The parts that are under way. Each resolves to its buffer, which the next part reuses. */
  readonly #sending: Promise<Buffer>[] = [];
  #buf: Buffer = Buffer.alloc(0);
  #length = 0;
  #id: string | undefined;

  constructor(send: Send, spare: SpareBuffers) {
    this.#spare = spare;
    this.#send = send;
  }

  async write(bytes: Uint8Array): Promise<void> {
    for (let at = 0; at < bytes.length;) {
      if (this.#length === this.#partBytes) await this.#sendPart();
      const count = Math.min(bytes.length - at, this.#partBytes - this.#length);
      this.#reserve(this.#length + count);
      this.#buf.set(bytes.subarray(at, at + count), this.#length);
      this.#length += count;
      at += count;
    }
  }

  async finish(): Promise<void> {
    if (this.#id === undefined) {
      const body = bodyOf(this.#buf, this.#length);
      await this.#send((s3, object, options) => s3.putObject({ ...object, ...body }, options));
      return this.#recycle([this.#buf]);
    }
    await this.#sendPart();
    this.#recycle([this.#buf, ...(await Promise.all(this.#sending))]);
    const upload = { UploadId: this.#id, MultipartUpload: { Parts: this.#parts } };
    await this.#send((s3, object, options) =>
      s3.completeMultipartUpload({ ...object, ...upload }, options).catch((error: Error) => {
        // The retry after a lost reply finds the upload ended, and the object there.
        if (error.name === 'NoSuchUpload') return s3.headObject(object, options);
        throw error;
      }),
    );
  }

  /** Never throws, so that it does not hide the failure that led to it. */
  async abort(): Promise<void> {
    await Promise.allSettled(this.#sending);
    const UploadId = this.#id;
    if (UploadId === undefined) return;
    await Promise.allSettled([
      this.#send((s3, object, options) =>
        s3.abortMultipartUpload({ ...object, UploadId }, options),
      ),
    ]);
  }

  get #partBytes(): number {
    const doublings = Math.ceil((this.#parts.length - EQUAL_PARTS) / DOUBLING_PARTS);
    return PART_BYTES * 2 ** Math.min(8, Math.max(0, doublings));
  }

  /** Most objects are tiny, and need no whole part of memory. */
  #reserve(length: number): void {
    if (length <= this.#buf.length) return;
    const size = Math.min(this.#partBytes, 8 * length);
    const spare = size === PART_BYTES ? this.#spare.pop()?.deref() : undefined;
    const grown = spare ?? Buffer.allocUnsafe(size);
    this.#buf.copy(grown, 0, 0, this.#length);
    this.#buf = grown;
  }

  #recycle(buffers: readonly Buffer[]): void {
    for (const buf of buffers) if (buf.length === PART_BYTES) this.#spare.push(new WeakRef(buf));
  }

  async #sendPart(): Promise<void> {
    this.#id ??= (
      await this.#send((s3, object, options) => s3.createMultipartUpload(object, options))
    ).UploadId;
    const buf = this.#buf;
    const PartNumber = this.#parts.push({ PartNumber: this.#parts.length + 1 });
    const part = { UploadId: this.#id, PartNumber, ...bodyOf(buf, this.#length) };
    const sent = this.#send((s3, object, options) =>
      s3.uploadPart({ ...object, ...part }, options),
    ).then(({ ETag }) => {
      this.#parts[PartNumber - 1] = { PartNumber, ETag };
      return buf;
    });
    sent.catch(() => undefined); // A later part, `finish` or `abort` awaits it.
    this.#sending.push(sent);
    this.#length = 0;
    this.#buf =
      this.#sending.length < PARTS_AT_ONCE ? Buffer.alloc(0) : await this.#sending.shift()!;
  }
}

function bodyOf(buf: Buffer, length: number): { Body: Buffer; ContentMD5: string } {
  const Body = buf.subarray(0, length);
  return { Body, ContentMD5: md5Of(Body) };
}
