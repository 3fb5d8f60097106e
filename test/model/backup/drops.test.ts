/**
 * A restore has exactly the cells that the store had, whatever its flushes and compactions dropped.
 * A view of the backups reads what that restore gives.
 * The expected cells are those of raw scans of the store itself, which were taken at the time.
 */
import { describe, expect, test } from 'vitest';
import { LATEST, TYPE_DELETE_COLUMN, TYPE_PUT } from '../../../src/base/cell/index.ts';
import type { Connection, GetOptions, Result, ScanOptions } from '../../../src/base/model/index.ts';
import { openEmbedded } from '../../../src/embedded/index.ts';
import type { BackupScheduleOptions } from '../../../src/embedded/index.ts';
import { SeededRandom } from '../../../src/io/index.ts';
import { HFileWriter } from '../../../src/storage/hfile/index.ts';
import { physicalMsOf } from '../../../src/storage/tso/index.ts';
import { mergeBackups, restoreBackup, verifyBackups } from '../../../src/tools/backup/index.ts';
import { openReadOnly } from '../../../src/tools/export/index.ts';
import { TestClock } from '../../../src/testing/test_clock.ts';
import { viewOf } from '../../support/hfile.ts';
import { seeds } from '../../support/rounds.ts';
import { Site, TO } from '../../support/scheduled.ts';

const ROWS = ['a', 'b', 'c', 'd'];
const QUALIFIERS = ['', 'q', 'r'];
const FAMILIES = [
  { name: 'f', BLOOMFILTER: 'ROWCOL' },
  { name: 'g', VERSIONS: 2, TTL: 20 },
  { name: 'k', VERSIONS: 2, KEEP_DELETED_CELLS: 'TRUE' },
  { name: 'm', VERSIONS: 3, MIN_VERSIONS: 1, TTL: 20 },
  { name: 'n', VERSIONS: 2, NEW_VERSION_BEHAVIOR: true },
] as const;

const text = (bytes: Uint8Array) => Buffer.from(bytes).toString('latin1');

/** Every cell and marker with its write number, and then what an ordinary read returns. */
async function cellsOf(db: Connection, asOf?: bigint) {
  const lines: string[] = [];
  for (const raw of [true, false]) {
    const scan = db.table('t').scan({ raw, versions: 1000, ...(asOf && { asOf }) });
    for await (const { rowText, cells } of scan) {
      for (const { family, qualifier, ts, type, value, tso } of cells) {
        const cell = `${rowText} ${family}:${text(qualifier)}@${ts} ${type} ${text(value)} #${tso}`;
        lines.push(raw ? `raw ${cell}` : cell);
      }
    }
  }
  return lines;
}

/** Random writes and maintenance on few cells, so that they meet. */
class Program {
  readonly #site: Site;
  readonly #random: SeededRandom;
  readonly #startMs: number;
  readonly #families: readonly string[];
  #count = 0;

  constructor(site: Site, seed: number) {
    this.#site = site;
    this.#random = new SeededRandom(seed);
    this.#startMs = site.machine.clock.nowMs();
    this.#families = [0, 1].map(() => this.#pick(FAMILIES).name);
  }

  #pick<T>(items: readonly T[]) {
    return items[this.#random.int(items.length)]!;
  }

  #column() {
    return `${this.#pick(this.#families)}:${this.#pick(QUALIFIERS)}`;
  }

  /** Half of the writes give a timestamp, of which some are in the future. */
  #timing() {
    const durability = this.#random.int(8) === 0 ? { durability: 'SKIP_WAL' as const } : {};
    const ts = this.#startMs + this.#pick([-3, -2, -1, 30_000]);
    return { ...durability, ...(this.#random.int(2) === 0 && { ts }) };
  }

  async step() {
    const { db, machine } = this.#site;
    const [table, row, column] = [db.table('t'), this.#pick(ROWS), this.#column()];
    const [family] = column.split(':') as [string];
    const ttl = this.#random.int(5) === 0 ? { ttl: '5s' } : {};
    const put = () =>
      table.put(row, { [column]: `v${this.#count++}` }, { ...this.#timing(), ...ttl });
    const flush = () => db.admin.flush('t');
    const steps: (() => Promise<unknown>)[] = [
      ...Array.from({ length: 10 }, () => put),
      () => table.delete(row, this.#timing()),
      () => table.delete(row, { columns: [column], ...this.#timing() }),
      () => table.delete(row, { versions: [column], ...this.#timing() }),
      () => table.delete(row, { versions: [column] }),
      () => table.delete(row, { familyVersions: [family], ts: this.#startMs - 1 }),
      () => this.#load(row, family),
      flush,
      flush,
      flush,
      () => db.admin.compact('t'),
      () => db.admin.compact('t', { major: true }),
      () => this.#changeRegions(row),
      () => this.#alter(family),
      () => db.admin.maintain(),
      () => Promise.resolve(machine.clock.advance(3000)),
    ];
    machine.clock.advance(1);
    await this.#pick(steps)();
  }

  /** A loaded file has a write number between those of the cells in memory. */
  async #load(row: string, family: string) {
    const { db, fs } = this.#site;
    const dir = `/in${this.#count++}`;
    await fs.ensureFolder(`${dir}/${family}`);
    const writer = await HFileWriter.create(fs, `${dir}/${family}/one`, { createdMs: 1 });
    const type = this.#pick([TYPE_PUT, TYPE_PUT, TYPE_DELETE_COLUMN]);
    const timestamp = this.#pick([LATEST, BigInt(this.#startMs - 2)]);
    const value = type === TYPE_PUT ? dir : '';
    writer.append(
      viewOf({ row, family, qualifier: 'q', timestamp, type, value, write: 0n, tags: '' }),
    );
    await writer.finish();
    await db.admin.bulkLoad('t', dir);
  }

  async #changeRegions(row: string) {
    const { admin, engine } = this.#site.db;
    const [left, right] = engine.catalog.get('t').regions;
    if (right === undefined) await admin.split('t', row);
    else await admin.mergeRegions('t', left!.encodedName, right.encodedName);
  }

  /** More versions or a longer TTL would show the cells that are gone. */
  #alter(name: string) {
    const base = FAMILIES.find((family) => family.name === name)!;
    const ttl = 'TTL' in base ? { TTL: this.#pick([10, 1000]) } : {};
    return this.#site.db.admin.modifyFamily('t', {
      name,
      VERSIONS: 2 + this.#random.int(2),
      ...ttl,
    });
  }
}

/** A store under a program, and its cells at each TSO since its first backup. */
async function begin(seed: number, backup: Partial<BackupScheduleOptions> | null) {
  const site = new Site(seed);
  await site.open(null);
  // With tiny blocks, a row spans several.
  const families = FAMILIES.map((one) => ({ ...one, ...(seed % 2 === 0 && { BLOCKSIZE: 64 }) }));
  const configuration = { 'hbase.table.sanity.checks': 'false' };
  await site.db.admin.createTable({ name: 't', families, configuration });
  await site.db.close();
  await site.open(backup);
  const program = new Program(site, seed);
  for (let i = 0; i < 30; i++) await program.step();
  const points = new SeededRandom(seed);
  const wanted = new Map<bigint, readonly string[]>();
  const note = async (tso: bigint) => void wanted.set(tso, await cellsOf(site.db, tso));
  const run = async (steps: number) => {
    for (let i = 0; i < steps; i++) {
      await program.step();
      if (points.int(8) === 0) await note(await site.db.tso());
    }
  };
  return { site, run, note, wanted };
}

/** Returns the results of random reads of every kind, which the seed decides. */
async function readAtRandom(db: Connection, seed: number, nowMs: number) {
  const random = new SeededRandom(seed);
  const pick = <T>(items: readonly T[]) => items[random.int(items.length)]!;
  const maybe = <T extends object>(options: T) => (random.int(3) === 0 ? options : {});
  const linesOf = (result: Result | null) =>
    result?.cells.map(
      ({ family, qualifier, ts, type, value }) =>
        `${result.rowText} ${family}:${text(qualifier)}@${ts} ${type} ${text(value)}`,
    );
  const table = db.table('t');
  const found: unknown[] = [];
  for (let i = 0; i < 12; i++) {
    const qualifier = pick(QUALIFIERS);
    const filters = [
      `ColumnRangeFilter('${qualifier}', true, 's', false)`,
      `ValueFilter(=, 'substring:1')`,
      'FirstKeyOnlyFilter()',
      'ColumnPaginationFilter(2, 1)',
    ];
    const get: GetOptions = {
      ...maybe({ versions: 1 + random.int(3) }),
      ...maybe({ timeRange: { max: nowMs - random.int(20_000) } }),
      ...maybe({ cacheBlocks: false }),
      ...maybe({ filter: pick(filters) }),
      ...maybe({ columns: FAMILIES.map(({ name }) => `${name}:${qualifier}`) }),
    };
    const scan: ScanOptions = {
      ...get,
      ...maybe({ reversed: true }),
      ...maybe({ start: pick(ROWS) }),
      ...(get.columns === undefined && maybe({ raw: true })),
    };
    found.push({
      scan,
      rows: (await table.scan(scan).toArray()).map(linesOf),
      count: await table.count(scan),
      row: linesOf(await table.get(pick(ROWS), get)),
    });
  }
  return found;
}

/** Compares a restore and a view as of each TSO, under a clock of that time, by which cells expire. */
async function judge(site: Site, wanted: ReadonlyMap<bigint, readonly string[]>) {
  expect((await verifyBackups(site.env, TO, null)).faults).toEqual([]);
  for (const [i, [asOf, cells]] of [...wanted].entries()) {
    const nowMs = physicalMsOf(asOf);
    const env = { ...site.env, clock: new TestClock(nowMs) };
    await restoreBackup(env, TO, '/restored', { asOf, ...(i % 2 === 1 && { gatherBytes: 1 }) });
    {
      const options = { env, autoCompact: false, logSegmentBytes: 65_536 };
      await using restored = await openEmbedded('/restored', options);
      await using view = await openReadOnly(env, TO, { asOf });
      expect(await cellsOf(restored), `a restore as of ${asOf}`).toEqual(cells);
      // These come first, so that they wait for blocks.
      expect(await readAtRandom(view, i, nowMs), `reads as of ${asOf}`).toEqual(
        await readAtRandom(restored, i, nowMs),
      );
      expect(await cellsOf(view), `a view as of ${asOf}`).toEqual(cells);
    }
    await site.fs.remove('/restored');
  }
}

describe('a restore has exactly the cells that the store had', { timeout: 120_000 }, () => {
  test.each(seeds(10))('by hand, across crashes and after a merge, seed %i', async (seed) => {
    const { site, run, note, wanted } = await begin(seed, null);
    const ids: string[] = [];
    for (let round = 0; round < 5; round++) {
      const { id, toTso } = await site.db.backups.create(TO, { incremental: round > 0 });
      ids.push(id);
      await note(toTso);
      if (round === 4) break;
      await run(32);
      if (round !== 1) continue;
      // SKIP_WAL commits would not survive.
      await site.db.admin.flush('t');
      await site.machine.crash();
      await site.open(null);
    }
    await judge(site, wanted);
    await mergeBackups(site.env, TO, ids.slice(seed % 2));
    await judge(site, new Map([...wanted].slice(-3)));
  });

  test.each(seeds(10))('from a schedule, whose store is restored too, seed %i', async (seed) => {
    const backup = { restoreIfMissing: true };
    const { site, run, wanted } = await begin(seed, backup);
    await site.db.backups.sync();
    for (let round = 0; round < 4; round++) {
      await run(32);
      await site.db.backups.sync();
      if (round % 2 === 1) continue;
      await site.db.close();
      await site.fs.remove('/data');
      await site.open(backup);
    }
    expect(await site.kinds()).toMatch(/^fi+$/);
    await judge(site, wanted);
  });
});
