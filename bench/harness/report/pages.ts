/** Writes the saved results into the pages that have their markers, and draws the README's plot. */
import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { ROOT } from '../common/peers.ts';
import { PARTS } from '../run/workloads.ts';
import { describeVersions, listHeadlines, plotHeadlines } from './headlines.ts';
import { rasterize } from './png.ts';
import { writeBlock } from './record.ts';
import { readResult } from './results.ts';
import { partTables } from './tables.ts';

const PLOT = 'docs/speed.png';

/** Rewrites the marked blocks and the plot. Throws if a page lacks its markers. */
export async function writePages(): Promise<void> {
  for (const part of PARTS) writeBlock(part, partTables(part, readResult(part)));
  const png = await rasterize(plotHeadlines(readResult));
  writeFileSync(path.join(ROOT, PLOT), png);
  const image = `![Cellar's speed as a multiple of the best peer's](${PLOT})`;
  const source = [
    describeVersions(readResult),
    '[Benchmarks](docs/bench.md) has the comparisons, the machine and the method.',
  ].join('\n');
  writeBlock('speed', [image, listHeadlines(readResult), source].join('\n\n'), ['README.md']);
}
