/**
 * The part of HBase's TableDescriptorChecker that concerns settings of the server. `checkTable`
 * has the rest. These checks are apart because a cluster may have classes that Cellar lacks, so a
 * client must not make them, and because stored tables may fail them and must keep working.
 */
import {
  DoNotRetryIOException,
  TTL_FOREVER,
  familySettings,
  hasSanityChecks,
  withBypassHint,
  SPLIT_POLICY_KEY,
} from '../../../base/model/index.ts';
import type { FamilySchema, TableDefaults, TableSchema } from '../../../base/model/index.ts';
import { isSplitPolicy } from '../../../base/model/descriptors/split_policy.ts';

const COMPACTION_POLICY = 'hbase.hstore.defaultengine.compactionpolicy.class';
const FIFO_POLICY = 'org.apache.hadoop.hbase.regionserver.compactions.FIFOCompactionPolicy';
const BLOCKING_FILES = 'hbase.hstore.blockingStoreFiles';
const BLOCKING_FILES_DEFAULT = '16';
const FIFO_BLOCKING_FILES_MIN = 1000;

const fitsBits = (bits: number) => (text: string) =>
  /^(?:[+-]?\d+|0x[\da-f]+)$/i.test(text) && BigInt.asIntN(bits, BigInt(text)) === BigInt(text);

/** Settings that HBase parses when it takes a descriptor (HBase: ConfigKey), without `hbase.`. */
const NUMBERS = [
  {
    kind: 'an integer',
    holds: fitsBits(32),
    keys: `hstore.blockingStoreFiles hstore.compaction.min hstore.compaction.max
      hstore.compaction.kv.max hstore.compaction.keep.seqId.period
      hstore.compaction.date.tiered.incoming.window.min hstore.open.and.close.threads.max
      hregion.memstore.block.multiplier offpeak.start.hour offpeak.end.hour
      regionserver.minibatch.size regionserver.optionalcacheflushinterval
      server.compactchecker.interval.multiplier hfile.compaction.discharger.thread.count
      reopen.table.regions.progressive.batch.size.max`,
  },
  {
    kind: 'a long',
    holds: fitsBits(64),
    keys: `hregion.majorcompaction hregion.max.filesize hregion.memstore.flush.size
      hstore.compaction.min.size hstore.compaction.max.size hstore.compaction.max.size.offpeak
      hstore.compaction.scanner.size.limit hstore.compaction.date.tiered.max.storefile.age.millis
      server.keyvalue.maxsize cells.scanned.per.heartbeat.check storescanner.pread.max.bytes
      reopen.table.regions.progressive.batch.backoff.ms`,
  },
  {
    kind: 'a float',
    holds: (text: string) =>
      /^[+-]?(?:(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?[fd]?|Infinity)$/i.test(text),
    keys: `hstore.compaction.ratio hstore.compaction.ratio.offpeak hregion.majorcompaction.jitter
      hregion.max.filesize.jitter hstore.min.locality.to.skip.major.compact`,
  },
];

/** A setting stands in for the attribute where that is absent, and has the same lower limit. */
const SIZES = [
  { attribute: 'MAX_FILESIZE', key: 'hbase.hregion.max.filesize', min: 2 * 1024 * 1024 },
  { attribute: 'MEMSTORE_FLUSHSIZE', key: 'hbase.hregion.memstore.flush.size', min: 1024 * 1024 },
];

type Described = TableSchema | FamilySchema;

interface Fault {
  /** The table or family from which removing `key` fixes the violation. */
  readonly owner: Described;
  readonly key: string;
  readonly message: string;
}

/** Throws DoNotRetryIOException for a fault of `next` that `old` (null: a new table) lacks. */
export function refuseNewFaults(
  old: TableSchema | null,
  next: TableSchema,
  defaults: TableDefaults,
): void {
  const known = old === null ? [] : [...faultsOf(old, defaults)].map(({ message }) => message);
  for (const { message } of faultsOf(next, defaults)) {
    if (!known.includes(message)) throw new DoNotRetryIOException(message);
  }
}

/** Returns the schema without the settings for which it would be refused. No cell depends on them. */
export function withoutFaults(table: TableSchema): TableSchema {
  const [fault] = faultsOf(table);
  if (fault === undefined) return table;
  const omit = (texts: Described['attributes']): Described['attributes'] =>
    Object.fromEntries(Object.entries(texts).filter(([key]) => key !== fault.key));
  const clean = <T extends Described>(one: T): T =>
    one === fault.owner
      ? { ...one, attributes: omit(one.attributes), configuration: omit(one.configuration) }
      : one;
  return withoutFaults({ ...clean(table), families: table.families.map(clean) });
}

const settingOf = ({ attributes, configuration }: Described, key: string): string | undefined =>
  configuration[key] ?? attributes[key];

function* faultsOf(table: TableSchema, defaults: TableDefaults = {}): Generator<Fault> {
  if (hasSanityChecks(table, defaults)) {
    for (const fault of [...numberFaults(table), ...sizeFaults(table), ...policyFaults(table)]) {
      yield { ...fault, message: withBypassHint(fault.message) };
    }
  }
  yield* fifoFaults(table);
}

function* numberFaults(table: TableSchema): Generator<Fault> {
  for (const { kind, holds, keys } of NUMBERS) {
    for (const key of keys.split(/\s+/).map((name) => `hbase.${name}`)) {
      for (const owner of [table, ...table.families]) {
        const text = settingOf(owner, key);
        if (text === undefined || holds(text.trim())) continue;
        const of = owner === table ? 'table' : 'column family';
        yield {
          owner,
          key,
          message: `${key} of ${of} ${owner.name} must be ${kind}, not '${text}'.`,
        };
      }
    }
  }
}

function* sizeFaults(owner: TableSchema): Generator<Fault> {
  for (const { attribute, key, min } of SIZES) {
    const size = Number(settingOf(owner, key));
    if (owner.attributes[attribute] !== undefined || !(size < min)) continue;
    const message = `${attribute} for table descriptor or "${key}" (${size}) is too small: the least is ${min}.`;
    yield { owner, key, message };
  }
}

function* policyFaults(owner: TableSchema): Generator<Fault> {
  const key = owner.attributes['SPLIT_POLICY'] === undefined ? SPLIT_POLICY_KEY : 'SPLIT_POLICY';
  const policy = settingOf(owner, key);
  if (policy === undefined || isSplitPolicy(policy)) return;
  const message = `Unable to load configured region split policy '${policy}' for table '${owner.name}'.`;
  yield { owner, key, message };
}

/** No setting turns these checks off. */
function* fifoFaults(table: TableSchema): Generator<Fault> {
  for (const family of table.families) {
    const owner = family.configuration[COMPACTION_POLICY] === undefined ? table : family;
    if (settingOf(owner, COMPACTION_POLICY) !== FIFO_POLICY) continue;
    const fault = (text: string): Fault => ({
      owner,
      key: COMPACTION_POLICY,
      message: `${text} for column family ${family.name}`,
    });
    const { ttlSeconds, minVersions } = familySettings(family);
    const blocking =
      family.configuration[BLOCKING_FILES] ??
      settingOf(table, BLOCKING_FILES) ??
      BLOCKING_FILES_DEFAULT;
    if (ttlSeconds === TTL_FOREVER) yield fault('Default TTL is not supported for FIFO compaction');
    if (minVersions > 0) yield fault('MIN_VERSION > 0 is not supported for FIFO compaction');
    if (!(Number(blocking) >= FIFO_BLOCKING_FILES_MIN)) {
      yield fault(
        `Blocking file count '${BLOCKING_FILES}' ${blocking} is below recommended minimum of ${FIFO_BLOCKING_FILES_MIN}`,
      );
    }
  }
}
