/** Tells apart the stores that have exported into one series. */
import { dirname } from 'node:path';
import { shellWord } from '../../../io/index.ts';
import type { Env } from '../../../io/index.ts';
import { nullIfUnreadable, readExportManifest } from './export_manifest.ts';
import { chainName, isSeriesEntry, readSeries } from './export_series.ts';
import type { ChainExport, Series, SeriesEntry } from './export_series.ts';

/** A store that has chains in a series, beside the store that is imported or verified. */
export interface OtherStore {
  readonly storeId: string;
  /** The numbers of its chains, as their folders begin. */
  readonly chains: readonly string[];
  /** The point in time of its last export, in ISO 8601 form. */
  readonly time: string;
  /** A shell pattern for the exports of its last chain. */
  readonly exports: string;
}

/** Returns the last readable export of each chain, the oldest chain first. */
export async function readChainEnds(env: Env, { entries }: Series): Promise<ChainExport[]> {
  const ends: ChainExport[] = [];
  for (const entry of entries.toReversed()) {
    if (entry.chain === ends.at(-1)?.chain) continue;
    const manifest = await readExportManifest(env, entry.dir).catch(nullIfUnreadable);
    if (manifest !== null) ends.push({ ...entry, manifest });
  }
  return ends.reverse();
}

/** Returns a shell pattern for the exports of this one's chain. */
export const chainPattern = ({ dir, chain }: SeriesEntry): string =>
  `${shellWord(dirname(dir))}/${chainName(chain)}-*`;

/**
 * Returns the stores of a series other than that of its newest chain or, if `dir` is one of its
 * exports, of that export. Returns none for any other path, and for a folder that cannot be read.
 */
export async function findOtherStores(env: Env, dir: string): Promise<OtherStore[]> {
  const isEntry = isSeriesEntry(dir);
  const series = await readSeries(env, isEntry ? dirname(dir) : dir).catch(nullIfUnreadable);
  if (series === null) return [];
  const ends = await readChainEnds(env, series);
  const own = isEntry
    ? await readExportManifest(env, dir).catch(nullIfUnreadable)
    : ends.at(-1)?.manifest;
  if (!own) return [];
  return [...Map.groupBy(ends, ({ manifest }) => manifest.storeId ?? '')]
    .filter(([storeId]) => storeId !== '' && storeId !== own.storeId)
    .map(([storeId, chains]) => ({
      storeId,
      chains: chains.map(({ chain }) => chainName(chain)),
      time: chains.at(-1)!.manifest.time,
      exports: chainPattern(chains.at(-1)!),
    }));
}
