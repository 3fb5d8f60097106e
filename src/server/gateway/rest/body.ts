/** Reads the bodies of REST requests within the limits of one request and of all together. */
import type { IncomingMessage } from 'node:http';
import { createGunzip } from 'node:zlib';
import type { GatewayLimits } from '../../../gateway/index.ts';
import { RestError } from '../../../gateway/rest/index.ts';

export class Bodies {
  readonly #limits: GatewayLimits;
  readonly #held = new Map<IncomingMessage, number>();
  #heldBytes = 0;

  constructor(limits: GatewayLimits) {
    this.#limits = limits;
  }

  /**
   * Returns the decompressed body, which counts against the limit until `release`. Throws
   * RestError. The rest of a refused body is discarded, so that the client can read the refusal.
   */
  read(request: IncomingMessage): Promise<Uint8Array> {
    const { 'content-encoding': encoding = 'identity', 'content-length': length } = request.headers;
    return new Promise((resolve, reject) => {
      const isGzip = /^(?:x-)?gzip$/i.test(encoding);
      if (!isGzip && encoding.toLowerCase() !== 'identity') {
        throw new RestError(415, 'a body may be compressed only with gzip');
      }
      if (Number(length) > this.#limits.requestBytesMax) throw this.#tooLarge();
      const gunzip = isGzip ? request.pipe(createGunzip()) : null;
      const source = gunzip ?? request;
      let chunks: Buffer[] = [];
      const fail = (error: RestError): void => {
        chunks = [];
        source.off('data', take);
        gunzip?.destroy();
        request.unpipe().resume();
        reject(error);
      };
      const take = (chunk: Buffer): void => {
        chunks.push(chunk);
        const refusal = this.#hold(request, chunk.length);
        if (refusal !== null) fail(refusal);
      };
      const failIfCut = (): void => {
        if (request.readableAborted) fail(new RestError(400, 'the body is cut short'));
      };
      source.on('data', take).once('end', () => resolve(Buffer.concat(chunks.splice(0))));
      gunzip?.on('error', ({ message }) => fail(new RestError(400, `bad gzip data: ${message}`)));
      request.once('close', failIfCut);
      failIfCut();
    });
  }

  release(request: IncomingMessage): void {
    this.#heldBytes -= this.#held.get(request) ?? 0;
    this.#held.delete(request);
  }

  /** Counts more bytes of a body, and returns the refusal if they pass a limit. */
  #hold(request: IncomingMessage, bytes: number): RestError | null {
    const total = (this.#held.get(request) ?? 0) + bytes;
    this.#held.set(request, total);
    this.#heldBytes += bytes;
    if (total > this.#limits.requestBytesMax) return this.#tooLarge();
    if (this.#heldBytes <= this.#limits.pendingBytesMax || this.#held.size === 1) return null;
    const message = 'the gateway holds too many bytes of requests; nothing was written: try again';
    return new RestError(503, message, { 'Retry-After': '1' });
  }

  #tooLarge(): RestError {
    const { requestBytesMax } = this.#limits;
    return new RestError(413, `the body has more than ${requestBytesMax} bytes: send it in parts`);
  }
}
