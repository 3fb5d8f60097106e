/** A load on a disk that is too short for its sorted run gives what a load in batches gives. */
import { expect, test } from 'vitest';
import { words } from '../../support/cli.ts';
import { sampled, seeds } from '../../support/rounds.ts';
import { fillAtStep, limitDisk } from '../../support/short_disks.ts';
import { ToolCli } from '../../support/tool_cli.ts';
import { randomFile } from './files.ts';
import { contents, load, prepare } from './loads.ts';

const MIB = 1 << 20;
const NOW_MS = Date.UTC(2026, 5, 1);
const strayFiles = ({ env }) => env.fs.paths().filter((path) => /lost|tmp\/bulk\//.test(path));

test.each(seeds(5))('the disk fills at each step: seed %i', { timeout: 300_000 }, async (seed) => {
  // These seeds give each kind of table, and files that have at most a bad line.
  const file = randomFile(7 * seed + (seed % 2), NOW_MS, 'spilled');
  if (!file.flags.includes('--max-errors')) file.flags.push('--max-errors', '1');
  async function loadFilling(step, flags = []) {
    const { cli } = await prepare(file, NOW_MS, { memstoreBytes: MIB });
    const steps = fillAtStep(cli.env.fs, step);
    const messages = await load(cli, file, flags);
    expect(strayFiles(cli)).toEqual([]);
    const isDirect = await cli.hasDirectFiles();
    const loaded = await cli.withStore((db) => contents(db, file, NOW_MS));
    return { steps, isDirect, seen: { messages, loaded } };
  }
  const { seen } = await loadFilling(-1, ['--batch', '1000']);
  expect(seen.messages.status, seen.messages.stderr).toBe(0);
  const { steps, isDirect } = await loadFilling(-1);
  expect([isDirect, ...new Set(steps)]).toEqual([true, 'spill', 'note', 'file', 'commit']);
  const ends = [...new Set(steps)].map((kind) => steps.lastIndexOf(kind));
  for (const step of new Set([...ends, ...sampled([...steps.keys()])])) {
    const filled = await loadFilling(step);
    expect(filled.seen, `step ${step}: ${steps[step]}`).toEqual(seen);
    if (ends.includes(step)) expect(filled.isDirect, steps[step]).toBe(false);
  }
});

/** Loads 12 MB that take 3 MB in their table, from a file or from standard input. */
async function loadLogs(freeBytes, path, settings = {}) {
  const cli = new ToolCli({ memstoreBytes: MIB, ...settings });
  const noise = () => Buffer.from(cli.env.random.bytes(1500)).toString('hex');
  const lines = Array.from({ length: 1000 }, (_, i) => `k${i},${noise()}${'x'.repeat(9000)}\n`);
  const content = `id,v\n${lines.join('')}`;
  await cli.run(words('create t d COMPRESSION=SNAPPY'));
  await cli.writeFile('in.csv', content);
  const seen = limitDisk(cli.env.fs, freeBytes);
  const ran = await cli.run(['load', 't', path], { stdin: content, stdinChunkBytes: 65_536 });
  expect(strayFiles(cli)).toEqual([]);
  cli.env.fs.capacityBytes = Infinity;
  const count = await cli.withStore((db) => db.table('t').count());
  return { ...ran, ...seen, count, isDirect: await cli.hasDirectFiles() };
}

test.each([
  ['the spill file', 11, 'in.csv', false],
  ['the spill file', 11, '-', false],
  ['the store files', 15, 'in.csv', false],
  ['nothing', 20, 'in.csv', true],
])('a disk lacks space for %s (%i MiB, %s)', async (_, mib, path, isDirect) => {
  const ran = await loadLogs(mib * MIB, path);
  expect(ran).toMatchObject({ status: 0, stderr: '', count: 1000, isDirect });
  expect(ran.leastFreeBytes).toBeGreaterThan(0.09 * mib * MIB);
});

test('a spill file that is smaller than the WAL of batches leaves no margin', async () => {
  const settings = { memstoreBytes: 10 * MIB, logSegmentBytes: 4 * MIB };
  const ran = await loadLogs(16 * MIB, 'in.csv', settings);
  expect(ran).toMatchObject({ status: 0, stderr: '', count: 1000, isDirect: true });
});

test('a disk on which batches do not fit either is reported as full', async () => {
  const { status, stderr } = await loadLogs(MIB, 'in.csv');
  expect(status).toBe(1);
  expect(stderr).toMatch(/DiskFullException.*no space left/);
});

test.each([
  ['in batches', {}],
  ['that is small', { memstoreBytes: 64 * MIB, logSegmentBytes: 16 * MIB }],
])('a load %s says that the table keeps a part when the disk fills', async (_, settings) => {
  const { status, stderr, count } = await loadLogs(3 * MIB, 'in.csv', settings);
  expect(status).toBe(1);
  expect(count).toBeGreaterThan(0);
  expect(stderr).toMatch(/in.csv: the load failed, and table t may have a part of the file/);
});
