/** `npm run bench`: Cellar beside embedded peers, and its server beside Apache HBase. See docs/bench.md. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { hasPeer } from './harness/common/peers.ts';
import { BASELINE, embeddedField, peersOf } from './workloads/embedded/field.ts';
import { describeRow } from './harness/report/figures.ts';
import { writePages } from './harness/report/pages.ts';
import { beginRun } from './harness/report/record.ts';
import { mergeRows, readResult, writeResult } from './harness/report/results.ts';
import { USAGE, listWorkloads, parseOptions } from './harness/run/options.ts';
import type { Options } from './harness/run/options.ts';
import { runDataset } from './harness/run/turns.ts';
import type { Row } from './harness/run/turns.ts';
import { planPart } from './harness/run/workloads.ts';
import type { Part } from './harness/run/workloads.ts';
import { serverField } from './workloads/server/field.ts';

async function main(options: Options): Promise<void> {
  if (options.command === 'help') return console.log(USAGE);
  if (options.command === 'readme') return writePages();
  if (options.command === 'list') {
    for (const part of options.parts) {
      console.log(
        [`${part}: ${options.storesOf(part).join(', ')}`, ...listWorkloads(part)].join('\n  '),
      );
    }
    return;
  }
  const dir = mkdtempSync(path.join(options.dir, 'cellar-bench-'));
  const remove = (): void => rmSync(dir, { recursive: true, force: true, maxRetries: 3 });
  // A signal alone would skip the listeners for `exit`, which end the child processes.
  const abort = (): never => process.once('exit', remove).exit(1);
  process.once('SIGINT', abort).once('SIGTERM', abort).setMaxListeners(0);
  try {
    for (const part of options.parts) {
      if (!listWorkloads(part).some(options.selects)) continue;
      // A saved table must have all its columns, so there a missing store is an error.
      const names = options.storesOf(part).filter((name) => options.save || canRun(part, name));
      if (names.length === 0) continue;
      await runPart(part, names, dir, options)
        .then(() => (options.save ? writePages() : undefined))
        .catch(fail);
    }
  } finally {
    remove();
  }
}

/** Returns whether what a store needs is installed, and says so if it is not. */
function canRun(part: Part, name: string): boolean {
  const lacks = (program: string): boolean => spawnSync(program, ['-version']).status !== 0;
  const [missing, remedy] =
    part === 'server'
      ? [['javac', 'mvn'].filter(lacks), 'install JDK 17 and Maven']
      : [peersOf(name).filter((peer) => !hasPeer(peer)), 'run npm run bench -- peers'];
  if (missing.length > 0) console.log(`${part}: ${name} is left out; to add it, ${remedy}`);
  return missing.length === 0;
}

async function runPart(
  part: Part,
  names: readonly string[],
  dir: string,
  options: Options,
): Promise<void> {
  const start = performance.now();
  const seconds = (): string => `${((performance.now() - start) / 1000).toFixed(0).padStart(4)} s`;
  const begun = beginRun();
  console.log(
    `${part}: load average ${begun.loadBefore.toFixed(1)}, ${options.save ? '' : 'not '}saved`,
  );
  const field = await (part === 'server' ? serverField : embeddedField)(
    names,
    dir,
    options.baseline,
  );
  const run = { ...begun, versions: field.versions };
  const onRow = (row: Row): void => {
    console.log(`${seconds()}  ${describeRow(row)}`);
    if (Object.keys(row.failures).length > 0) process.exitCode = 1;
    if (!options.save) return;
    // The pages show one build.
    const { [BASELINE]: _, ...samples } = row.samples;
    const rows = mergeRows(
      listWorkloads(part),
      [{ ...row, samples, run }],
      readResult(part)?.rows ?? [],
    );
    writeResult(part, { rows });
  };
  try {
    for (const dataset of planPart(part, options.scale)) {
      await runDataset(dataset, field, { ...options, onRow });
    }
  } finally {
    await field.close();
  }
}

function fail(error: unknown): void {
  console.error(`bench: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
}

try {
  await main(parseOptions(process.argv.slice(2)));
} catch (error) {
  fail(error);
}
