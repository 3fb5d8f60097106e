/** How the store files of a family are laid out. */
import { compressionNamed } from '../../base/codec/index.ts';
import type { FamilySettings } from '../../base/model/index.ts';
import { encodingNamed } from './block_decoding.ts';
import { ROW_BLOCK_BYTES } from './rows/row_block.ts';
import type { HFileWriterOptions } from './writer.ts';

/**
 * A get that misses the cache reads one index chunk and one Bloom chunk of a file. At HBase's 128
 * KiB, a small cache would hold too few of them.
 */
const CHUNK_BYTES = 8 * 1024;
/**
 * With Snappy, doubling this saves 5% of disk space, and doubles what a cache miss decompresses.
 */
const COMPRESSED_BLOCK_BYTES = 8 * 1024;

type FileOptions = Omit<HFileWriterOptions, 'createdMs'>;

/** Returns the writer's options exactly as a family sets them: for files that leave the store. */
export function hbaseFileOptions(settings: FamilySettings): FileOptions {
  return {
    blockSizeBytes: settings.blockSizeBytes,
    encoding: encodingNamed(settings.dataBlockEncoding) ?? 'NONE',
    compression: compressionNamed(settings.compression) ?? 'NONE',
    bloomType: settings.bloomFilter,
    bloomPrefixLength: settings.bloomPrefixLength,
  };
}

/** Returns the writer's options for a family's own store files. */
export function familyFileOptions(settings: FamilySettings): FileOptions {
  const asSet = hbaseFileOptions(settings);
  const { encoding } = asSet;
  if (settings.hasHBaseLayout) return asSet;
  const chunked = { ...asSet, indexChunkBytes: CHUNK_BYTES, bloomChunkBytes: CHUNK_BYTES };
  if (encoding !== 'NONE' && encoding !== 'FAST_DIFF') return chunked;
  const ownBytes = asSet.compression === 'NONE' ? ROW_BLOCK_BYTES : COMPRESSED_BLOCK_BYTES;
  const blockSizeBytes = Math.min(settings.blockSizeBytes, ownBytes);
  return { ...chunked, rowBlocks: true, blockSizeBytes };
}
