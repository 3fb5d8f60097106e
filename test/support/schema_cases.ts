/** Parts of table specs, each with its refusal or null. The suite `snapshot-export` asks HBase. */
import type { TableSpec } from '../../src/base/model/index.ts';

export const FIFO = {
  'hbase.hstore.defaultengine.compactionpolicy.class':
    'org.apache.hadoop.hbase.regionserver.compactions.FIFOCompactionPolicy',
};
const MANY = { 'hbase.hstore.blockingStoreFiles': '1000' };
const UNCHECKED = { 'hbase.table.sanity.checks': 'false' };

const table = (CONFIGURATION: object, more = {}) => ({ CONFIGURATION, ...more });
const family = (more: object) => ({ families: [{ name: 'f', ...more }] });

export const SCHEMA_CASES: readonly (readonly [Partial<TableSpec>, RegExp | null])[] = [
  [table({ ...FIFO, ...MANY }, family({ TTL: 9 })), null],
  [family({ TTL: 9, CONFIGURATION: { ...FIFO, ...MANY } }), null],
  [table({ ...FIFO, ...MANY }), /Default TTL is not supported/],
  [table({ ...FIFO, ...MANY, ...UNCHECKED }), /Default TTL is not supported/],
  [table({ ...FIFO, ...MANY }, family({ TTL: 9, MIN_VERSIONS: 1 })), /MIN_VERSION > 0/],
  [family({ TTL: 9, CONFIGURATION: FIFO }), /16 is below recommended minimum/],
  [{ SPLIT_POLICY: 'no.such.Policy' }, /Unable to load configured region split policy/],
  [table({ 'hbase.regionserver.region.split.policy': 'no.Such' }), /Unable to load/],
  [table({ 'hbase.hregion.max.filesize': '1024' }), /MAX_FILESIZE .* too small/],
  [table({ 'hbase.hregion.max.filesize': '1024' }, { MAX_FILESIZE: 3_000_000 }), null],
  [table({ 'hbase.hregion.memstore.flush.size': '1024' }), /MEMSTORE_FLUSHSIZE .* too small/],
  [table({ 'hbase.hregion.memstore.flush.size': '1024', ...UNCHECKED }), null],
  [table({ 'hbase.hstore.blockingStoreFiles': 'many' }), /must be an integer/],
  [table({ 'hbase.hregion.majorcompaction': '1.5' }), /must be a long/],
  [table({ 'hbase.hstore.compaction.min': '3000000000' }), /must be an integer/],
  [family({ CONFIGURATION: { 'hbase.hstore.compaction.ratio': 'high' } }), /must be a float/],
  [table({ 'hbase.hstore.compaction.ratio': '1.5f', 'hbase.hstore.compaction.min': '0x4' }), null],
];
