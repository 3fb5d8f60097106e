/** CRCs by the fastest code at hand: that of `@node-rs/crc32`, which is optional (10 GB/s), else zlib's (4 GB/s) and our own. */
import { crc32 as zlibCrc32 } from 'node:zlib';
import { crc32c } from '../cell/index.ts';

/** The CRC-32 of `data` behind bytes of which `crc` is that; 0 at the start. */
export type Crc32 = (data: Uint8Array, crc: number) => number;

interface NativeCrc {
  crc32(input: Uint8Array, initialState?: number): number;
  crc32c(input: Uint8Array, initialState?: number): number;
}

/** That the package cannot be loaded is an expected outcome and not an error. */
const loadNative = (): Promise<NativeCrc | null> =>
  import('@node-rs/crc32').then(
    (module: NativeCrc) => module,
    () => null,
  );

export async function loadCrc32(): Promise<Crc32> {
  const native = await loadNative();
  return native === null ? zlibCrc32 : (data, crc) => native.crc32(data, crc);
}

/** On shorter ranges a call into native code costs more than it saves. */
export const NATIVE_CRC_MIN = 384;

/** For the log's records (1 KB: 0.4 us against 1.1). */
export async function loadCrc32c(): Promise<typeof crc32c> {
  const native = await loadNative();
  if (native === null) return crc32c;
  return (buf, at, length, seed) =>
    length < NATIVE_CRC_MIN
      ? crc32c(buf, at, length, seed)
      : native.crc32c(buf.subarray(at, at + length), seed) >>> 0;
}
