/** Runs each of our two Snappy decoders alone. */
import { decodeSnappyInScript } from '../../src/base/codec/chunk_decoders.ts';
import { FormatFault } from '../../src/base/codec/index.ts';
import { decodeSnappyInWasm } from '../../src/base/codec/snappy_wasm.ts';

/** Returns the output of each decoder, or null if it refuses the chunk. Sizes are cut to 256 KiB. */
export function decodeInBothWays(chunk: Uint8Array) {
  const at = chunk.findIndex((byte) => byte < 0x80) + 1;
  const size = chunk.subarray(0, at).reduceRight((sum, byte) => (sum << 7) | (byte & 0x7f), 0);
  const [inWasm, inScript] = [Buffer.alloc(size & 0x3ffff), Buffer.alloc(size & 0x3ffff)];
  const decoded = { inWasm: decodeSnappyInWasm(chunk, at, inWasm) ? inWasm : null };
  try {
    decodeSnappyInScript(chunk, at, inScript);
    return { ...decoded, inScript };
  } catch (error) {
    if (error instanceof FormatFault) return { ...decoded, inScript: null };
    throw error;
  }
}
