/** Prints the tables of a named benchmark, and with `--save` writes them into their page. */
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { load, machine } from '../common/machine.ts';
import { ROOT, cellarVersion } from '../common/peers.ts';
import type { Run } from './results.ts';
import { describeRun, replaceBlock } from './tables.ts';

/** The comparisons with peers are in the manual, and the other figures beside the benchmarks. */
const PAGES = ['docs/bench.md', 'bench/README.md'];

/** Returns the description of a run that begins now. */
export const beginRun = (versions: Run['versions'] = {}): Run => ({
  cellar: cellarVersion(),
  date: new Date().toISOString().slice(0, 10),
  machine: machine(),
  loadBefore: load(),
  versions,
});

/** Prints the text under the description of its run. `saves` also writes it to the block `name`. */
export function record(name: string, run: Run, text: string, saves: boolean): void {
  const block = `${describeRun(run)}\n\n${text}`;
  console.log(`${block}\n`);
  if (saves) writeBlock(name, block);
}

/** Replaces the text between `<!-- name: … -->` and `<!-- /name -->`. Throws if no page has them. */
export function writeBlock(name: string, content: string, pages: readonly string[] = PAGES): void {
  for (const file of pages.map((page) => path.join(ROOT, page))) {
    const page = readFileSync(file, 'utf8');
    const [open] = new RegExp(`<!-- ${name}: .*? -->`).exec(page) ?? [];
    if (open === undefined) continue;
    return writeFileSync(file, replaceBlock(page, open, `<!-- /${name} -->`, content));
  }
  throw new Error(`cannot write figures: add the markers of ${name} to ${pages.join(' or ')}`);
}
