/**
 * A series: the folder that incremental-or-full exports are added to. Each is an ordinary export,
 * in a folder whose name sorts by age. A chain is a full export, numbered 1, and its increments.
 *
 *     <chain>-<number in the chain>-<UTC time>     0001-000001-20270103T020000Z
 */
import { basename } from 'node:path';
import { isLockFileName } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { EXPORT_MANIFEST, EXPORT_MARKER } from '../../../storage/manifest/index.ts';
import { ExportFormatException } from '../../common/errors.ts';
import { isSystemEntry } from '../../common/store_place.ts';
import { rangeOfExport } from './export_chain.ts';
import { readExportManifest } from './export_manifest.ts';
import type { ExportManifest } from './export_manifest.ts';

const NAME = /^(\d{4,9})-(\d{6,9})-\d{8}T\d{6}Z$/;

/** Returns whether a folder with only such entries counts as empty. */
export const isIgnored = (name: string): boolean => isLockFileName(name) || isSystemEntry(name);

export interface SeriesEntry {
  readonly dir: string;
  readonly chain: number;
  readonly number: number;
}

export interface Series {
  /** The oldest first, without `unfinished`. */
  readonly entries: readonly SeriesEntry[];
  /** The last export, if it is running or was killed. */
  readonly unfinished: SeriesEntry | null;
}

export interface ChainExport extends SeriesEntry {
  readonly manifest: ExportManifest;
}

export const chainName = (chain: number): string => `${chain}`.padStart(4, '0');

export function entryName(chain: number, number: number, ms: number): string {
  const time = new Date(ms).toISOString().replace(/[-:]|\.\d+/g, '');
  return `${chainName(chain)}-${`${number}`.padStart(6, '0')}-${time}`;
}

/** Returns whether this is the path of an export in a series. */
export const isSeriesEntry = (dir: string): boolean => NAME.test(basename(dir));

/** Returns whether a folder with these entries is a series, and not an export itself. */
export const isSeries = (names: readonly string[]): boolean =>
  names.some((name) => NAME.test(name)) &&
  !names.includes(EXPORT_MANIFEST) &&
  !names.includes(EXPORT_MARKER);

/** Returns null if `dir` is no series. Throws IoException. */
export async function readSeries({ fs }: Env, dir: string): Promise<Series | null> {
  const names = await fs.list(dir);
  if (!isSeries(names)) return null;
  const entries = names
    .flatMap((name) => {
      const [, chain, number] = NAME.exec(name) ?? [];
      const path = `${dir.replace(/\/$/, '')}/${name}`;
      return chain === undefined ? [] : { dir: path, chain: Number(chain), number: Number(number) };
    })
    .sort((a, b) => a.chain - b.chain || a.number - b.number);
  const last = entries.at(-1)!;
  // The marker is the first file to come, and the last to go.
  const files = await fs.list(last.dir);
  const isUnfinished = files.includes(EXPORT_MARKER) || files.every(isIgnored);
  return {
    entries: isUnfinished ? entries.slice(0, -1) : entries,
    unfinished: isUnfinished ? last : null,
  };
}

/**
 * Returns the finished exports of the newest chain, the full one first. Throws CorruptionException
 * and ExportFormatException if there is none, or if one is missing, unreadable or out of place.
 */
export async function readNewestChain(env: Env, series: Series): Promise<ChainExport[]> {
  const { entries, unfinished } = series;
  // An unfinished increment shows that its chain had begun.
  const chain =
    unfinished !== null && unfinished.number > 1 ? unfinished.chain : entries.at(-1)?.chain;
  if (chain === undefined) {
    throw new ExportFormatException(`${unfinished!.dir} holds an export that was not finished`);
  }
  const found: ChainExport[] = [];
  for (const entry of [...entries, ...(unfinished ? [unfinished] : [])]) {
    if (entry.chain !== chain) continue;
    const refuse = (why: string): never => {
      throw new ExportFormatException(`the chain of ${entry.dir} is damaged: ${why}`);
    };
    const wanted = found.length + 1;
    if (entry.number < wanted) refuse(`it has two exports with the number ${entry.number}`);
    if (entry.number > wanted) refuse(`its export number ${wanted} is missing`);
    if (entry === unfinished) break;
    const manifest =
      (await readExportManifest(env, entry.dir)) ?? refuse(`that folder has no ${EXPORT_MANIFEST}`);
    const before = found.at(-1);
    const { startMs, startTso } = rangeOfExport(manifest);
    const end = before ? rangeOfExport(before.manifest) : { endMs: 0n, endTso: null };
    if (startMs !== end.endMs || startTso !== end.endTso) {
      refuse(`that export ${before ? `does not continue ${before.dir}` : 'is not a full one'}`);
    }
    found.push({ ...entry, manifest });
  }
  return found;
}
