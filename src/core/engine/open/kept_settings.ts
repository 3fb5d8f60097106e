/**
 * Settings that protect data belong to the store: a value given to `open` is saved in the manifest
 * and applies to every later open that gives none.
 */
import { DiskFullException } from '../../../io/index.ts';
import { put } from '../../../storage/manifest/index.ts';
import type { Edit, Manifest } from '../../../storage/manifest/index.ts';
import type { Logger } from '../logger.ts';
import type { Settings } from '../options.ts';

/**
 * On disk: the manifest's setting for each. `knob.` is where `setKnob` keeps a value; Cellar 0.1.0
 * refuses to open a store with any other name under that prefix.
 */
const SETTING_NAMES = {
  historyRetentionMs: 'option.history_retention_ms',
  historyBytesMax: 'option.history_bytes_max',
  enable_feature_binlog: 'option.enable_feature_binlog',
  binlog_ttl_seconds: 'knob.binlog_ttl_seconds',
  binlog_max_bytes: 'knob.binlog_max_bytes',
} as const;

type KeptName = keyof typeof SETTING_NAMES;

function givenValues({ givenHistory, oracle }: Settings): Partial<Record<KeptName, unknown>> {
  return { ...givenHistory, ...oracle };
}

/** Returns `settings` with the store's values in place of those that were not given. */
export function withKeptSettings(settings: Settings, manifest: Manifest): Settings {
  const given = givenValues(settings);
  const kept = <Name extends KeptName, T>(
    name: Name,
    parse: (text: string) => T,
  ): Partial<Record<Name, T>> => {
    const text = manifest.get('setting', SETTING_NAMES[name])?.value;
    if (text === undefined || given[name] !== undefined) return {};
    return { [name]: parse(text) } as Record<Name, T>;
  };
  return {
    ...settings,
    ...kept('historyRetentionMs', Number),
    ...kept('historyBytesMax', Number),
    oracle: {
      ...settings.oracle,
      ...kept('enable_feature_binlog', (text) => text === 'true'),
      ...kept('binlog_ttl_seconds', Number),
      ...kept('binlog_max_bytes', Number),
    },
  };
}

/** Saves the given values that differ from the store's. A full disk is logged, not thrown. */
export async function keepSettings(
  settings: Settings,
  manifest: Manifest,
  logger: Logger,
): Promise<void> {
  const given = givenValues(settings);
  const edits: Edit[] = [];
  for (const [key, name] of Object.entries(SETTING_NAMES)) {
    const wanted = given[key as KeptName] as number | boolean | undefined;
    const before = manifest.get('setting', name)?.value;
    if (wanted === undefined || String(wanted) === before) continue;
    edits.push(put('setting', { name, value: String(wanted) }));
    if (before !== undefined)
      logger.info({ setting: key, before, wanted }, 'changed a kept setting');
  }
  try {
    await manifest.commit(edits);
  } catch (error) {
    if (!(error instanceof DiskFullException)) throw error;
    logger.warn(
      { err: error },
      'failed to save the retention settings: they apply to this open only',
    );
  }
}
