/** Reads compaction settings from descriptors (HBase: CompactionConfiguration). */
import type { FamilySchema, TableSchema } from '../../../base/model/index.ts';
import type { CompactionRules } from '../../../storage/region/index.ts';

const PREFIX = 'hbase.hstore.compaction.';

/** Returns `rules`, overridden by the table and then the family. Invalid values are ignored. */
export function compactionRulesOf(
  table: TableSchema,
  familyName: string,
  rules: CompactionRules,
): CompactionRules {
  const family = table.families.find(({ name }) => name === familyName);
  const number = (name: string, otherwise: number, least: number): number => {
    const text = settingOf(family, PREFIX + name) ?? settingOf(table, PREFIX + name);
    const value = text === undefined ? Number.NaN : Number(text);
    return Number.isFinite(value) && value >= least ? value : otherwise;
  };
  if (!isConfigured(table) && !(family !== undefined && isConfigured(family))) return rules;
  return {
    filesMin: number('min', rules.filesMin, 2),
    filesMax: number('max', rules.filesMax, 2),
    ratio: number('ratio', rules.ratio, 0),
    sizeMin: number('min.size', rules.sizeMin, 0),
    sizeMax: number('max.size', rules.sizeMax, 0),
  };
}

/** The setting for the time between periodic major compactions. */
export const MAJOR_PERIOD = 'hbase.hregion.majorcompaction';

/** Returns a setting of the family or its table, with 0 for a negative one; null if it is no number. */
export function configuredNumber(
  table: TableSchema,
  familyName: string | null,
  setting: string,
): number | null {
  const family = table.families.find(({ name }) => name === familyName);
  const value = Number(settingOf(family, setting) ?? settingOf(table, setting));
  return Number.isFinite(value) ? Math.max(0, value) : null;
}

type Described = Pick<TableSchema | FamilySchema, 'attributes' | 'configuration'>;

function settingOf(described: Described | undefined, name: string): string | undefined {
  return described?.configuration[name] ?? described?.attributes[name];
}

function isConfigured({ attributes, configuration }: Described): boolean {
  return hasRule(attributes) || hasRule(configuration);
}

function hasRule(settings: Readonly<Record<string, string>>): boolean {
  for (const name in settings) if (name.startsWith(PREFIX)) return true;
  return false;
}
