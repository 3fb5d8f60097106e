/** Derives a server's ceiling on request memory from its options. */
import { REQUEST_MEMORY_BYTES, RequestMemory } from '../memory/index.ts';
import type { ServerOptions } from './server_api.ts';

type Options = Pick<ServerOptions, 'requestMemoryBytes' | 'rpc' | 'thrift' | 'thrift2' | 'rest'>;

/**
 * Returns the request memory of a server. The default ceiling is at least twice any protocol's
 * limit that the options name, so that a raised limit has its effect. Throws
 * IllegalArgumentException.
 */
export function createRequestMemory(options: Options): RequestMemory {
  const { requestMemoryBytes, rpc, thrift, thrift2, rest } = options;
  if (requestMemoryBytes !== undefined) return new RequestMemory(requestMemoryBytes);
  const own = (rpc || undefined)?.limits ?? {};
  const named = [
    ...[own.callBytesMax, own.requestBytesMax, own.bufferBytesMax, own.scanMessageBytesMax],
    ...[thrift || undefined, thrift2, rest].map((gateway) => gateway?.limits?.pendingBytesMax),
  ];
  const bytes = Math.max(REQUEST_MEMORY_BYTES, ...named.map((limit) => Math.ceil(2 * limit!) || 0));
  return new RequestMemory(Math.min(bytes, Number.MAX_SAFE_INTEGER));
}
