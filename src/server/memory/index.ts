/** Bounds what clients can make a server hold: the memory of requests, and leased scanners. */
export { LeaseTable } from './lease_table.ts';
export type { LeasedResource } from './lease_table.ts';
export { REQUEST_MEMORY_BYTES, RequestMemory, SMALL_REQUEST_BYTES } from './request_memory.ts';
export type { Hold, Pool } from './request_memory.ts';
export { NO_MEMORY_FOR_RESPONSE, ReadMemory, rowBytesOf } from './read_memory.ts';
export type { Claim } from './read_memory.ts';
