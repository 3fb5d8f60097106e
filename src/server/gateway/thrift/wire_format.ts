/** The reader and the writer of each of Thrift's protocols. */
import type { WireFormat } from '../../net/thrift_format.ts';
import { BinaryReader, BinaryWriter } from './binary_protocol.ts';
import { CompactReader, CompactWriter } from './compact_protocol.ts';
import type { Protocol } from './protocols.ts';

export const PROTOCOLS: Readonly<Record<WireFormat['protocol'], Protocol>> = {
  binary: { Reader: BinaryReader, Writer: BinaryWriter },
  compact: { Reader: CompactReader, Writer: CompactWriter },
};
