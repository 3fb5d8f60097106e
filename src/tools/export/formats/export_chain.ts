/** The ranges that exports cover, and the checks that one export continues another. */
import { IllegalArgumentException, DATE_MS_MAX } from '../../../base/model/index.ts';
import type { Env } from '../../../io/index.ts';
import { describeUnfinishedExport } from '../../../storage/manifest/index.ts';
import { physicalMsOf } from '../../../storage/tso/index.ts';
import { requireFolder } from '../../common/checked_file.ts';
import { ExportFormatException } from '../../common/errors.ts';
import { readExportManifest } from './export_manifest.ts';
import type { ExportManifest } from './export_manifest.ts';

export interface ExportRange {
  readonly startMs: bigint;
  /** The `endTso` of the export that it continues, or null. */
  readonly startTso: bigint | null;
  readonly endMs: bigint;
  /** The export has the commits up to this TSO, whatever their timestamps. Null if it has an end time. */
  readonly endTso: bigint | null;
}

/** Returns the range of an export. Throws ExportFormatException. */
export function rangeOfExport({ options, tso, id }: ExportManifest): ExportRange {
  const parse = (text: unknown): bigint => {
    if (typeof text === 'string' && /^\d+$/.test(text)) return BigInt(text);
    throw new ExportFormatException(`the manifest of export ${id} has no valid time range`);
  };
  const {
    startTime = '0',
    sinceTso,
    endTime,
  } = (options as ExportManifest['options'] | undefined) ?? {};
  const endTso = endTime === undefined ? parse(tso) : null;
  const endMs = endTso === null ? parse(endTime) : BigInt(physicalMsOf(endTso));
  const startTso = sinceTso === undefined ? null : parse(sinceTso);
  return { startMs: parse(startTime), startTso, endMs, endTso };
}

/** Returns the options of a manifest that leave rows or columns out, as names and values. */
export const selectionIn = (options: ExportManifest['options']): [string, unknown][] =>
  ['columns', 'prefix', 'start', 'stop', 'filter']
    .filter((name) => options[name] !== undefined)
    .map((name) => [name, options[name]]);

export type ExportEnd = Pick<ExportRange, 'endMs' | 'endTso'>;

/** Returns whether `next` begins after `last` has ended. Within one millisecond, only TSOs show that. */
export const hasGap = (last: ExportEnd, next: ExportRange): boolean =>
  next.startMs > last.endMs || (last.endTso !== null && (next.startTso ?? 0n) > last.endTso);

/** Returns a timestamp as a time in ISO 8601, or as a number if no date has it. */
export const timeText = (ms: bigint | number): string =>
  ms > DATE_MS_MAX ? `${ms}` : new Date(Number(ms)).toISOString();

/** Returns the manifest of the export that another is to continue. Throws if `dir` has none. */
export async function readEarlierExport(env: Env, dir: string): Promise<ExportManifest> {
  await requireFolder(env, dir);
  const manifest = await readExportManifest(env, dir);
  if (manifest !== null) return manifest;
  const why = (await describeUnfinishedExport(env.fs, dir)) ?? 'it is not the folder of an export';
  throw new ExportFormatException(`cannot export the changes since ${dir}: ${why}`);
}

interface ChainLink {
  readonly dir: string;
  readonly manifest: ExportManifest | null;
  /** The export has the table whole, because the one before it lacks the table. */
  readonly isNew: boolean;
}

/**
 * Checks that each export of a table continues the one before it. Ranges may overlap. Throws
 * IllegalArgumentException for a gap, a wrong order, or a folder whose range is unknown.
 */
export function checkChain(table: string, links: readonly ChainLink[]): void {
  if (links.length < 2) return;
  const refuse = (why: string): never => {
    throw new IllegalArgumentException(`cannot import table ${table}: ${why}`);
  };
  const ranges = links.map(({ dir, manifest, isNew }) =>
    manifest === null
      ? refuse(`${dir} has no manifest that gives its range; import it by itself`)
      : { dir, isNew, tso: BigInt(manifest.tso), ...rangeOfExport(manifest) },
  );
  const pairs = ranges.slice(1).map((next, i) => [ranges[i]!, next] as const);
  // Exports in a wrong order have gaps too, so the order is checked first.
  for (const [last, next] of pairs) {
    const isOlder = next.endMs === last.endMs ? next.tso < last.tso : next.endMs < last.endMs;
    if (isOlder) refuse(`${next.dir} ends before ${last.dir}; give the oldest export first`);
  }
  for (const [last, next] of pairs) {
    if (next.startMs === 0n) {
      refuse(
        `${next.dir} is a full export, and lacks the deletes since ${last.dir}; begin with it`,
      );
    }
    if (!next.isNew && hasGap(last, next)) {
      refuse(
        `${last.dir} ends at ${timeText(last.endMs)}, and ${next.dir} begins at ${timeText(next.startMs)}; an export between them is missing`,
      );
    }
  }
}
