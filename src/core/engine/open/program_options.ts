/**
 * Saves a program's compaction options in the manifest, so that a command which opens the folder
 * later purges no cells that the program means to keep. Each open by a program replaces the saved
 * options, and commands follow them.
 *
 * `cellar serve` compacts by its own options. If the program has turned compactions off, the server
 * keeps delete markers, and leaves the saved options as they are.
 */
import { MAJOR_PERIOD } from '../background/compaction_rules.ts';
import type { Manifest } from '../../../storage/manifest/index.ts';
import type { Logger } from '../logger.ts';
import type { OpenOptions, Settings } from '../options.ts';

/** On disk: the options as JSON. It is absent if they are the defaults. */
const SETTING = 'option.of_program';

interface ProgramOptions extends Pick<Settings, 'autoCompact' | 'tableDefaults'> {
  /** They are those of `serve`, whose next run replaces them. */
  readonly isOfServer?: true;
}

/** Who opens a store: the `program` that owns it, `cellar serve`, or another command. */
export type Opener = 'program' | 'server' | 'tool';

/** Returns `settings` as the recorded options change them for this opener, which has `given` its own. */
export function withProgramOptions(
  settings: Settings,
  opener: Opener,
  given: OpenOptions,
  manifest: Manifest,
): Settings {
  const text = manifest.get('setting', SETTING)?.value;
  if (text === undefined || opener === 'program') return settings;
  const saved = JSON.parse(text) as ProgramOptions;
  if (opener === 'server') {
    const isOff = !saved.autoCompact || Number(saved.tableDefaults[MAJOR_PERIOD]) <= 0;
    return { ...settings, keepsMarkers: isOff && saved.isOfServer !== true };
  }
  return {
    ...settings,
    autoCompact: given.autoCompact ?? saved.autoCompact,
    tableDefaults: { ...saved.tableDefaults, ...settings.tableDefaults },
  };
}

/** Records a program's options if they have changed. A failure is logged, not thrown. */
export async function saveProgramOptions(
  { autoCompact, tableDefaults, keepsMarkers }: Settings,
  opener: Opener,
  manifest: Manifest,
  logger: Logger,
): Promise<void> {
  if (keepsMarkers) return;
  const periods = Object.entries(tableDefaults).filter(([name]) => name.startsWith(MAJOR_PERIOD));
  const options: ProgramOptions = {
    autoCompact,
    tableDefaults: Object.fromEntries(periods),
    ...(opener === 'server' ? { isOfServer: true } : {}),
  };
  const text = autoCompact && periods.length === 0 ? null : JSON.stringify(options);
  if (text === (manifest.get('setting', SETTING)?.value ?? null)) return;
  await manifest
    .saveSetting(SETTING, text)
    .catch((err: unknown) => logger.warn({ err }, 'failed to record the options of compactions'));
}
