// The cost of the rule of write order, as a ratio to another build: `npm run bench -- order DIST`.
// The stores are in memory, because a disk's syncs would hide that cost. Each turn is a process.
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { pathToFileURL } from 'node:url';

const TURNS = 15;
const CALLS = 300_000;
const WRITERS = 64;
const VALUES = { 'f:q': 'x'.repeat(100) };

/** @type {Record<string, (table: import('cellardb').Table, row: string) => Promise<unknown>>} */
const WORKLOADS = {
  'plain puts': (table, row) => table.put(row, VALUES),
  'delete and put, distinct rows': (table, row) =>
    Promise.all([table.delete(row), table.put(row, VALUES)]),
  'hot counter, one version': (table) => table.increment('hot', { 'f:n': 1 }),
};

/**
 * Returns the calls a second.
 * @type {(dist: string, name: string) => Promise<number>}
 */
async function measure(dist, name) {
  const { open } = await import(pathToFileURL(path.resolve(dist, 'bundle/library.js')).href);
  const db = await open();
  await db.admin.createTable({ name: 't', families: ['f'] });
  const table = db.table('t');
  let next = 0;
  const write = async () => {
    while (next < CALLS) await WORKLOADS[name](table, `row${next++}`);
  };
  const startMs = performance.now();
  await Promise.all(Array.from({ length: WRITERS }, write));
  // A build that puts its flushes off would otherwise do less work within the measured time.
  await db.admin.flush('t');
  const rate = (1000 * CALLS) / (performance.now() - startMs);
  await db.close();
  return rate;
}

/** @type {(baseline: string) => void} */
function compare(baseline) {
  const builds = [path.join(import.meta.dirname, '../../../dist'), baseline];
  for (const name of Object.keys(WORKLOADS)) {
    const rates = [[], []];
    for (let turn = 0; turn < TURNS; turn++) {
      for (const i of turn % 2 === 0 ? [0, 1] : [1, 0]) {
        const args = [import.meta.filename, builds[i], name];
        rates[i].push(Number(execFileSync(process.execPath, args)));
      }
    }
    const [own, other] = rates.map((list) => Math.round(list.sort((a, b) => a - b)[TURNS >> 1]));
    console.log(`${name}: ${own} op/s, baseline ${other}, ratio ${(own / other).toFixed(2)}`);
  }
}

const [dist, workload] = process.argv.slice(2);
if (dist === undefined) {
  console.error('name the dist folder of the build to compare with: npm run bench -- order DIST');
  process.exitCode = 2;
} else if (workload === undefined) compare(dist);
else console.log(String(await measure(dist, workload)));
