import type { IncomingMessage } from 'node:http';
import type { Hold } from '../../memory/index.ts';
import { RestError } from './exchange.ts';
import { isGzip, readWholeBody } from '../../http/body_reader.ts';
import type { BodySource } from '../../http/body_reader.ts';

/** Returns the decompressed body of a REST request, counted in `hold`. Throws RestError. */
export async function readRestBody(
  request: IncomingMessage,
  bytesMax: number,
  hold: Hold,
): Promise<Uint8Array> {
  const { 'content-encoding': encoding = 'identity', 'content-length': length } = request.headers;
  if (!isGzip(encoding) && encoding.toLowerCase() !== 'identity') {
    throw new RestError(415, 'a body may be compressed only with gzip');
  }
  if (Number(length) > bytesMax)
    throw refuse('tooLarge', `the body is larger than ${bytesMax} bytes`);
  return readWholeBody({ stream: request, encoding, bytesMax, hold, refuse });
}

const refuse: BodySource['refuse'] = (reason, message) => {
  if (reason === 'busy') return new RestError(503, message, { 'Retry-After': '1' });
  if (reason === 'tooLarge') return new RestError(413, `${message}: send it in parts`);
  return new RestError(400, message);
};
