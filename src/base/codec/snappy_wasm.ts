/** Runs the Snappy decoder of snappy.wat, which is three times as fast as the one in JavaScript. */

/** snappy.wat, assembled. A test compares the two. */
export const SNAPPY_WASM: string =
  'AGFzbQEAAAABCQFgBH9/f38BfwMCAQAFBAEBCgoHEwIGbWVtb3J5AgAGZGVjb2RlAAAKkQMBjgMBCX8gAiEEAkADQCAAIAFPBEAgACABRiACIANGcQ8LIAAoAgAhBSAAQQFqIQAgBUEDcSEGIAVBAnZBP3FBAWohByAGRQRAIAdBPEsEQCAHQTxrIQggACgCAEF/QSAgCEEDdGt2cSEHIAcgA08NAyAHQQFqIQcgACAIaiEACyAAIQsgACAHaiEAIAAgAUsNAkF/IQoFIAZBAUYhCSAFQQJ2QQdxQQRqIAcgCRshByAFQQh2Qf8BcSAFQeABcUEDdHIgBUEIdkH//wNxIAkbIQogBkEDRgRAIAAoAgAhCiAAQQFqIQALIAAgBmohACAKQQFrIAIgBGtPDQIgAiAKayELCyAHIAMgAmtLDQEgCkEQTwRAIAIgC/0ABAD9CwQAIAIgC/0ABBD9CwQQIAdBIEsEQEEgIQwDQCACIAxqIAsgDGr9AAQA/QsEACAMQRBqIQwgDCAHSQ0ACwsFQQAhDANAIAIgDGogCyAMai0AADoAACAMQQFqIQwgDCAHSQ0ACwsgAiAHaiECDAALC0EACw==';

/** The memory has two halves, for the input and the output. The decoder may overrun both. */
const OUTPUT_AT = 5 * 65536;
const CHUNK_BYTES_MAX = OUTPUT_AT - 64;

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer };
  readonly decode: (
    inputAt: number,
    inputEnd: number,
    outputAt: number,
    outputEnd: number,
  ) => number;
}

/** Node's types lack this global. */
declare const WebAssembly: {
  Module: new (binary: Uint8Array) => object;
  Instance: new (module: object) => { readonly exports: Exports };
};

/** Undefined until the first chunk; null if the runtime forbids or lacks WebAssembly. */
let decoder: { readonly decode: Exports['decode']; readonly heap: Uint8Array } | null | undefined;

function instantiate(): NonNullable<typeof decoder> | null {
  try {
    const module = new WebAssembly.Module(Buffer.from(SNAPPY_WASM, 'base64'));
    const { decode, memory } = new WebAssembly.Instance(module).exports;
    return { decode, heap: new Uint8Array(memory.buffer) };
  } catch {
    return null;
  }
}

/**
 * Fills `output` from the elements that begin at `at` of `input`. Returns false, and leaves `output`
 * as it was, if there is no WebAssembly, or if the chunk is too large or damaged.
 */
export function decodeSnappyInWasm(input: Uint8Array, at: number, output: Uint8Array): boolean {
  if (decoder === undefined) decoder = instantiate();
  if (decoder === null || Math.max(input.length, output.length) > CHUNK_BYTES_MAX) return false;
  const { decode, heap } = decoder;
  const outputEnd = OUTPUT_AT + output.length;
  heap.set(input);
  if (decode(at, input.length, OUTPUT_AT, outputEnd) === 0) return false;
  output.set(heap.subarray(OUTPUT_AT, outputEnd));
  return true;
}
