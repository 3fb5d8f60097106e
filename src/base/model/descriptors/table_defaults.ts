/**
 * Settings that HBase reads from hbase-site.xml for each table that does not have its own (HBase:
 * CompoundConfiguration). They are never stored in a descriptor.
 */
import { IllegalArgumentException } from '../errors.ts';
import { isHiddenTable } from '../names.ts';
import { shown } from '../values.ts';
import type { TableSchema } from './schema.ts';

/** Values by HBase's name of the setting. */
export type TableDefaults = Readonly<Record<string, string>>;

interface Setting {
  readonly pattern: RegExp;
  readonly wanted: string;
  /** The attribute that has the setting's meaning in a descriptor. */
  readonly attribute?: string;
}

export const SPLIT_POLICY_KEY = 'hbase.regionserver.region.split.policy';

const COUNT: Setting = { pattern: /^[1-9]\d{0,18}$/, wanted: 'a positive integer' };
const INTEGER: Setting = { pattern: /^-?\d{1,19}$/, wanted: 'an integer' };
const NUMBER: Setting = { pattern: /^\d+(?:\.\d+)?(?:e-?\d+)?$/i, wanted: 'a number' };

const SETTINGS: ReadonlyMap<string, Setting> = new Map([
  ['hbase.table.sanity.checks', { pattern: /^(?:true|false)$/i, wanted: 'true or false' }],
  ['hbase.server.keyvalue.maxsize', INTEGER],
  ['hbase.table.max.rowsize', COUNT],
  ['hbase.hregion.max.filesize', { ...COUNT, attribute: 'MAX_FILESIZE' }],
  ['hbase.hregion.memstore.flush.size', { ...COUNT, attribute: 'MEMSTORE_FLUSHSIZE' }],
  [
    SPLIT_POLICY_KEY,
    {
      pattern:
        /(?:^|\.)(?:Stepping|(?:ConstantSize|IncreasingToUpperBound|Busy|Disabled)Region)SplitPolicy$/,
      wanted: "one of HBase's split policies that has no parameters",
      attribute: 'SPLIT_POLICY',
    },
  ],
  ['hbase.hstore.compaction.min', INTEGER],
  ['hbase.hstore.compaction.max', INTEGER],
  ['hbase.hstore.compaction.min.size', INTEGER],
  ['hbase.hstore.compaction.max.size', INTEGER],
  ['hbase.hstore.compaction.ratio', NUMBER],
  ['hbase.hregion.majorcompaction', INTEGER],
  ['hbase.hregion.majorcompaction.jitter', NUMBER],
  ['hbase.regionserver.optionalcacheflushinterval', INTEGER],
]);

/** Throws IllegalArgumentException for an unknown name or an unusable value. */
export function checkTableDefaults(defaults: TableDefaults): void {
  for (const [name, value] of Object.entries(defaults)) {
    const setting = SETTINGS.get(name);
    if (setting === undefined) {
      const known = [...SETTINGS.keys()].join(', ');
      throw new IllegalArgumentException(`unknown table default ${name}; the known are ${known}`);
    }
    if (typeof value === 'string' && setting.pattern.test(value)) continue;
    throw new IllegalArgumentException(
      `the table default ${name} must be the text of ${setting.wanted}, not ${shown(value)}`,
    );
  }
}

/** Returns the descriptor with each default that it does not override. */
export function withTableDefaults(table: TableSchema, defaults: TableDefaults): TableSchema {
  // The store's own tables must take what the store writes, whatever limits users' tables have.
  if (isHiddenTable(table.name)) return table;
  const attributes = { ...table.attributes };
  for (const [name, value] of Object.entries(defaults)) {
    if (name in table.configuration || name in table.attributes) continue;
    attributes[SETTINGS.get(name)?.attribute ?? name] ??= value;
  }
  return { ...table, attributes };
}
