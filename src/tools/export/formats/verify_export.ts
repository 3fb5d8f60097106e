/** Verifies an export: its manifest, and the length, checksum and cell count of every file. */
import type { Env } from '../../../io/index.ts';
import { StoreException } from '../../../io/index.ts';
import { entryFault, requireFolder } from '../../common/checked_file.ts';
import { ExportFormatException } from '../../common/errors.ts';
import { disabledWarning, readExportManifest } from './export_manifest.ts';
import type { ExportManifest } from './export_manifest.ts';
import { chainName, isSeriesEntry, readNewestChain, readSeries } from './export_series.ts';
import type { ChainExport } from './export_series.ts';
import { readCells } from './import_source.ts';
import { Work } from '../../common/index.ts';
import type { Fault, VerifyOptions, VerifyReport } from '../../common/verification.ts';

export interface ExportReport extends VerifyReport {
  /** Of a chain, the last one. */
  readonly manifest: ExportManifest;
  /** The number of the chain, as its folders begin, if a series was verified. */
  readonly chain?: string;
  /** How many of the faults are no damage, but name something that was not exported. */
  readonly omissions?: number;
}

/** Returns whether `dir` holds a finished export or a series. Throws as `verifyExport` does. */
export async function holdsExport(env: Env, dir: string): Promise<boolean> {
  if ((await env.fs.stat(dir)) === null) return false;
  return (await readExportManifest(env, dir)) !== null || (await readSeries(env, dir)) !== null;
}

/**
 * Verifies an export, or the newest chain of a series. In a series, a disabled table and an
 * unfinished newer chain are faults too, because older chains are deleted on this result. Throws
 * CorruptionException for a damaged manifest and ExportFormatException where there is none.
 */
export async function verifyExport(
  env: Env,
  dir: string,
  options: VerifyOptions = {},
): Promise<ExportReport> {
  await requireFolder(env, dir);
  const series = await readSeries(env, dir);
  const chain = series === null ? [] : await readNewestChain(env, series);
  const reports: ExportReport[] = [];
  for (const one of series === null ? [await readSingle(env, dir)] : chain) {
    reports.push(await verifyFiles(new Work(env, options), one, options));
  }
  const report = reports.reduce((sum, { manifest, files, bytes, cells, faults }) => ({
    manifest,
    files: sum.files + files,
    bytes: sum.bytes + bytes,
    cells: sum.cells + cells,
    faults: [...sum.faults, ...faults],
  }));
  const last = chain.at(-1);
  const isOfSeries = series !== null || isSeriesEntry(dir);
  const disabled = isOfSeries ? (report.manifest.disabled ?? []) : [];
  const omitted = disabled.map((name) => ({ path: last?.dir ?? dir, what: disabledWarning(name) }));
  if (series?.unfinished?.number === 1) {
    const what = 'this export is running or was killed, so keep the chain before it';
    omitted.push({ path: series.unfinished.dir, what });
  }
  return {
    ...report,
    ...(last && { chain: chainName(last.chain) }),
    ...(omitted.length > 0 && {
      faults: [...report.faults, ...omitted],
      omissions: omitted.length,
    }),
  };
}

type Export = Pick<ChainExport, 'dir' | 'manifest'>;

async function readSingle(env: Env, dir: string): Promise<Export> {
  const manifest = await readExportManifest(env, dir);
  if (manifest !== null) return { dir, manifest };
  throw new ExportFormatException(`${dir} holds no export, or one that was not finished`);
}

async function verifyFiles(
  work: Work,
  { dir, manifest }: Export,
  options: VerifyOptions,
): Promise<ExportReport> {
  const faults: Fault[] = [];
  let cells = 0;
  let files = 0;
  let bytes = 0;
  for (const table of manifest.tables) {
    for (const entry of table.files) {
      work.begin(entry.path);
      files++;
      bytes += entry.sizeBytes;
      const path = `${dir}/${entry.path}`;
      const fault = await entryFault(work, dir, entry);
      if (fault !== null) {
        faults.push({ path, what: fault });
      } else if (options.quick !== true) {
        const found = await countCells(work, manifest, path);
        if (typeof found === 'string') faults.push({ path, what: found });
        else if (found !== entry.cells) {
          faults.push({ path, what: `it has ${found} cells, not ${entry.cells}` });
        } else cells += found;
      }
    }
  }
  return { manifest, files, bytes, cells, faults };
}

async function countCells(
  work: Work,
  manifest: ExportManifest,
  path: string,
): Promise<number | string> {
  let count = 0;
  try {
    for await (const cells of readCells(work.env, manifest.exportFormat, { path })) {
      count += cells.length;
      work.cells += cells.length;
      work.check();
    }
    return count;
  } catch (error) {
    if (error instanceof StoreException && error.code === 'CorruptionException')
      return error.message;
    throw error;
  }
}
