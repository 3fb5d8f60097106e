/** Writes the saved results into the pages that have their markers, and draws the README's plot. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { ROOT } from '../common/peers.ts';
import { PARTS } from '../run/workloads.ts';
import { PLOT, describeSpeed, plotHeadlines } from './headlines.ts';
import { rasterize } from './png.ts';
import { writeBlock } from './record.ts';
import { readResult } from './results.ts';
import { partTables } from './tables.ts';

/** Rewrites the marked blocks and the plot. Throws if a page lacks its markers. */
export async function writePages(): Promise<void> {
  for (const part of PARTS) writeBlock(part, partTables(part, readResult(part)));
  const page = readFileSync(path.join(ROOT, 'docs/bench.md'), 'utf8');
  const sources = { resultOf: readResult, page };
  writeFileSync(path.join(ROOT, PLOT), await rasterize(plotHeadlines(sources)));
  writeBlock('speed', describeSpeed(sources), ['README.md']);
}
