/**
 * A seeded history of random tables, for tests of an export's bytes. It uses only the public API,
 * so that it also runs on an earlier release.
 */
import type * as Cellar from '../../src/index.ts';
import { seeded } from '../../src/io/index.ts';
import type { SeededRandom } from '../../src/io/index.ts';
import { TestClock } from '../../src/testing/index.ts';

export type Library = Pick<typeof Cellar, 'codecs' | 'declareTable'>;
type Store = Cellar.StoreConnection;

const START_MS = Date.UTC(2026, 0, 1);
const TTL_SECONDS = 600;
/** The lengths at which a varint, a way of copying or the limit of a plain row changes. */
const EDGE_LENGTHS = [0, 1, 3, 4, 15, 16, 127, 128, 383, 384, 16_000, 16_383, 16_384];
const KEY_LENGTHS = [127, 128, 300, 8_000, 8_200, 32_000];
const TIMESTAMPS = [0n, 127n, 128n, 2n ** 31n, 2n ** 32n, 2n ** 53n + 1n, 2n ** 63n - 2n];
const QUALIFIERS = ['', 'a', 'ab', 'abcde', 'q'.repeat(127), 'q'.repeat(128), 'z'.repeat(256)];
const ROWS = 150;

export const newClock = (): TestClock => new TestClock(START_MS);

class History {
  readonly #random: SeededRandom;
  readonly #store: Store;
  readonly #clock: TestClock;
  readonly #families: readonly string[];
  readonly #keys: readonly string[];

  constructor(store: Store, clock: TestClock, seed: number) {
    this.#random = seeded(seed);
    this.#store = store;
    this.#clock = clock;
    this.#families = seed % 3 === 0 ? ['f', 'second'] : ['f'];
    this.#keys = Array.from({ length: ROWS }, (_, i) =>
      `${i}`.padEnd(this.#random.chance(0.04) ? this.#pick(KEY_LENGTHS) : i % 12, '-'),
    );
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.int(choices.length)]!;
  }

  async createTable(): Promise<void> {
    const families = this.#families.map((name) => ({
      name,
      VERSIONS: this.#pick([1, 1, 3]),
      BLOCKSIZE: this.#pick([1024, 65_536]),
      KEEP_DELETED_CELLS: this.#random.chance(0.2),
      ...(this.#random.chance(0.3) && { TTL: TTL_SECONDS }),
    }));
    const SPLITS = this.#pick([[], ['5']]);
    await this.#store.admin.createTable({ name: 't', families, ...(SPLITS[0] && { SPLITS }) });
  }

  /** Writes a share of the rows. Most are plain, and have one of a few sets of columns. */
  async writeRows(share: number): Promise<void> {
    for (const key of this.#keys) {
      if (!this.#random.chance(share)) continue;
      do {
        this.#clock.advance(2);
        await (this.#random.chance(0.1) ? this.#delete(key) : this.#put(key));
      } while (this.#random.chance(0.15));
    }
  }

  #put(key: string): Promise<unknown> {
    const random = this.#random;
    const qualifiers = random.chance(0.8)
      ? QUALIFIERS.slice(0, this.#pick([1, 4, 6]))
      : ['b', ...QUALIFIERS.filter(() => random.chance(0.5))];
    const hasOwnTimes = random.chance(0.2);
    const cells = this.#families.flatMap((family, i) =>
      (i > 0 && random.chance(0.3) ? [] : qualifiers).map((qualifier) => ({
        family,
        qualifier,
        value: random.bytes(random.chance(0.15) ? this.#pick(EDGE_LENGTHS) : random.int(120)),
        ...(hasOwnTimes && { ts: this.#pick(TIMESTAMPS) }),
        ...(random.chance(0.02) && { ttl: this.#pick([1000, 1e9]) }),
      })),
    );
    return this.#store.table('t').put(key, cells);
  }

  #delete(key: string): Promise<unknown> {
    const family = this.#pick(this.#families);
    const specs = [
      { families: [family] },
      { columns: [`${family}:a`] },
      { versions: [`${family}:`] },
      { familyVersions: [family], ts: 128 },
    ];
    return this.#store.table('t').delete(key, this.#pick(specs));
  }

  /** Writes a row that an export cuts into parts. */
  async writeWideRow(): Promise<void> {
    const length = this.#pick([10_000, 10_001, 20_003]);
    const cells = Array.from({ length }, (_, i) => ({
      family: 'f',
      qualifier: `${i}`,
      value: 'v',
    }));
    await this.#store.table('t').put('5 wide', cells);
  }

  /** Leaves the rows in the memstore, or flushes or compacts them. Cells may expire meanwhile. */
  async settle(): Promise<void> {
    const { admin } = this.#store;
    if (this.#random.chance(0.7)) await admin.flush('t');
    if (this.#random.chance(0.2)) await admin.compact('t', { major: true });
    this.#clock.advance(this.#pick([10, 10, 1000 * TTL_SECONDS - 100]));
  }
}

/** Creates the table `expired`, whose file has plain rows on both sides of its expiry horizon. */
async function createExpired(library: Library, store: Store, clock: TestClock): Promise<void> {
  const declare = (ttl: number | string) =>
    library.declareTable(store, {
      name: 'expired',
      fields: { name: library.codecs.text },
      indexes: { byName: { on: ['name'] } },
      ttl,
      expiry: 'value',
    });
  const table = await declare('20s');
  for (let i = 0; i < 12; i++) {
    clock.advance(1000);
    await table.put(`${(i * 5) % 12}`, { name: `name ${i}` });
  }
  await store.admin.flush('expired');
  clock.advance(14_500);
  await declare(Infinity);
}

/**
 * Writes the seed's history in three rounds, and yields the names of the tables after each. The
 * store must use `clock`, and not compact by itself.
 */
export async function* randomRounds(
  library: Library,
  store: Store,
  clock: TestClock,
  seed: number,
): AsyncGenerator<string[]> {
  const history = new History(store, clock, seed);
  const hasExpired = seed % 4 === 1;
  await history.createTable();
  if (hasExpired) await createExpired(library, store, clock);
  for (const share of [0.8, 0.3, 0.1]) {
    await history.writeRows(share);
    if (seed % 4 === 2 && share === 0.3) await history.writeWideRow();
    await history.settle();
    yield hasExpired ? ['t', 'expired'] : ['t'];
  }
}

/** The options of full exports that select cells in different ways. */
export const SELECTIONS = [
  {},
  { raw: true },
  { versions: 2 },
  { raw: true, versions: 1 },
  { raw: true, versions: 2 },
] as const;

/** Returns the sync mark in the header of a SequenceFile without metadata. */
export function syncMarkOf(file: Buffer): Buffer {
  const afterText = (at: number): number => at + 1 + file[at]!;
  const flagsAt = afterText(afterText(4));
  const at = (file[flagsAt] === 1 ? afterText(flagsAt + 2) : flagsAt + 2) + 4;
  return file.subarray(at, at + 16);
}
