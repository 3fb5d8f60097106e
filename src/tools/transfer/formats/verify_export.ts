/** Verifies an export: its manifest, and the length, checksum and cell count of every file. */
import type { Env } from '../../../io/index.ts';
import { StoreException } from '../../../io/index.ts';
import { entryFault, requireFolder } from '../../backup/common/checked_file.ts';
import { ExportFormatException } from '../../backup/common/errors.ts';
import { readExportManifest } from './export_manifest.ts';
import type { ExportManifest } from './export_manifest.ts';
import { readNewestChain, readSeries } from './export_series.ts';
import { readCells } from './import_source.ts';
import { Work } from '../../work/index.ts';
import type { Fault, VerifyOptions, VerifyReport } from '../../backup/common/verification.ts';

/**
 * Verifies an export, or the newest chain of a series, whose last manifest it then returns. Throws
 * CorruptionException for a damaged manifest and ExportFormatException where there is none.
 */
export async function verifyExport(
  env: Env,
  dir: string,
  options: VerifyOptions = {},
): Promise<VerifyReport & { readonly manifest: ExportManifest }> {
  const work = new Work(env, options);
  await requireFolder(env, dir);
  const series = await readSeries(env, dir);
  if (series !== null) {
    const reports = [];
    for (const one of await readNewestChain(env, series)) {
      reports.push(await verifyExport(env, one.dir, options));
    }
    return reports.reduce((sum, { manifest, files, bytes, cells, faults }) => ({
      manifest,
      files: sum.files + files,
      bytes: sum.bytes + bytes,
      cells: sum.cells + cells,
      faults: [...sum.faults, ...faults],
    }));
  }
  const manifest = await readExportManifest(env, dir);
  if (manifest === null) {
    throw new ExportFormatException(`${dir} holds no export, or one that was not finished`);
  }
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
