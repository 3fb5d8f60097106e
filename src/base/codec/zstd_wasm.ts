/** The WebAssembly zstd, for versions of Node whose zlib has none. */

interface ZstdWasm {
  /** Returns one zstd frame of `data`. */
  compress(data: Uint8Array, level: number): Uint8Array;
  /** Returns the content of frames, of `defaultHeapSize` bytes at most if they state no size. */
  decompress(data: Uint8Array, options: { defaultHeapSize: number }): Uint8Array;
}

/** It starts once: starting it again would swap its memory beneath calls under way. */
let started: Promise<ZstdWasm> | undefined;

/** Loads and starts the module at the first call. */
export function loadZstdWasm(): Promise<ZstdWasm> {
  started ??= import('@bokuweb/zstd-wasm').then(async ({ compress, decompress, init }) => {
    await init();
    return { compress, decompress };
  });
  return started;
}
