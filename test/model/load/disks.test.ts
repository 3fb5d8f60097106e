/** A load on a disk that is too full to sort it gives what a load in batches gives. */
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
    let filled = await loadFilling(step);
    // A timer's write of the manifest shifts the steps, so a run may end before the disk has filled.
    for (let at = step; filled.steps.length <= at;) filled = await loadFilling(--at);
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

const SMALL = { memstoreBytes: 64 * MIB, logSegmentBytes: 16 * MIB };

test.each([
  ['is spilled', {}],
  ['is sorted in memory', { memstoreBytes: 64 * MIB }],
  ['is small', SMALL],
])('a load that %s and certainly cannot fit loads nothing', async (_, settings) => {
  const { status, stderr, count } = await loadLogs(2 * MIB, 'in.csv', settings);
  expect({ status, count }).toEqual({ status: 1, count: 0 });
  expect(stderr).toMatch(/DiskFullException: did not begin to write the rows of table t/);
});

test.each([
  ['in batches', { memstoreBytes: 8 * MIB, logSegmentBytes: 4 * MIB }, /keeps (\d+) loaded line/],
  ['that is small', SMALL, /keeps the first (\d+) row/],
])('a load %s says what the table keeps when the disk fills', async (_, settings, kept) => {
  const { status, stderr, count } = await loadLogs(3.5 * MIB, 'in.csv', settings);
  expect(status).toBe(1);
  expect(count).toBeGreaterThan(0);
  expect(Number(kept.exec(stderr)?.[1]), stderr).toBe(count);
});

/** Loads 12 MB of noise into a table without compression, on a disk with 8 MiB free. */
async function loadNoise(keyOf, prepareDisk?) {
  const cli = new ToolCli({ memstoreBytes: MIB, historyRetentionMs: 0 });
  const noise = () => Buffer.from(cli.env.random.bytes(6000)).toString('hex');
  const lines = Array.from({ length: 1000 }, (_, i) => `k${keyOf(i)},${noise()}\n`);
  await cli.run(words('create t d'));
  await cli.writeFile('in.csv', `id,v\n${lines.join('')}`);
  limitDisk(cli.env.fs, 8 * MIB);
  prepareDisk?.(cli.env.fs);
  const { status, stderr } = await cli.run(
    words('load t in.csv --columns HBASE_ROW_KEY,d:v --separator , --header'),
  );
  expect(strayFiles(cli)).toEqual([]);
  cli.env.fs.capacityBytes = Infinity;
  return { status, stderr, count: await cli.withStore((db) => db.table('t').count()) };
}

test('rows after the last spill count too', async () => {
  const { stderr, count } = await loadNoise((i) => i);
  expect(stderr).toContain('they need at least');
  expect(count).toBe(0);
});

test('rows that overwrite each other are not refused', async () => {
  expect(await loadNoise((i) => i % 100)).toMatchObject({ status: 0, count: 100 });
});

test('nor are rows on a file system that compresses', async () => {
  const compress = (fs) => {
    const freeBytes = fs.capacityBytes - fs.usedBytes;
    const usedBefore = fs.usedBytes;
    fs.capacityBytes = Infinity;
    fs.freeBytes = async () => freeBytes - (fs.usedBytes - usedBefore) / 3;
    let writes = 0;
    // Only the first spill fails.
    fs.failWhen = ({ kind, path }) =>
      kind === 'write' && path.includes('tmp/bulk/') && writes++ === 0 ? 'full' : null;
  };
  expect(await loadNoise((i) => i, compress)).toMatchObject({ status: 0, count: 1000 });
});
