/** Seeded random writes on tables with random settings: every path does what the first does. */
import { expect, test } from 'vitest';
import { toValueBytes } from '../../../src/base/model/index.ts';
import { append, increment, put, remove } from './cases.ts';
import {
  AHEAD,
  LONG_TTL,
  createTable,
  expectedOf,
  runEverywhere,
  startContext,
} from './harness.ts';
import { PATHS } from './paths.ts';
import { seeds } from '../../support/rounds.ts';

const STEPS = 20;
const DURABILITIES = ['USE_DEFAULT', 'SKIP_WAL', 'ASYNC_WAL', 'SYNC_WAL', 'FSYNC_WAL'];
const OPERATORS = ['LESS', 'LESS_OR_EQUAL', 'EQUAL', 'NOT_EQUAL', 'GREATER_OR_EQUAL', 'GREATER'];

class Generator {
  #state;

  constructor(seed) {
    this.#state = Math.imul(seed, 0x9e3779b1) >>> 0;
  }

  int(bound) {
    this.#state = (Math.imul(this.#state, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.#state / 2 ** 32) * bound);
  }

  pick = (...choices) => choices[this.int(choices.length)];
  list = (max, make) => Array.from({ length: 1 + this.int(max) }, make);
  /** Keeps about a third of the members. */
  some = (members) => Object.fromEntries(Object.entries(members).filter(() => this.int(3) === 0));
  column = () => (this.int(40) === 0 ? 'no:q' : this.pick('f:q', 'f:q', 'f:r', 'g:q'));
  value = () => this.pick(1n, -1n, 2n ** 63n - 1n, 0xffffffffn, 1n, 'v', '', 'a longer value');
  ts = () => this.pick(10, 20, 30, AHEAD, AHEAD + 1);
  timeRange = () => ({ min: this.pick(0, 15), max: this.pick(25, AHEAD + 1) });

  table() {
    const family = () =>
      this.some({
        VERSIONS: this.pick(1, 2),
        NEW_VERSION_BEHAVIOR: true,
        KEEP_DELETED_CELLS: true,
        TTL: 3600,
        DURABILITY: this.pick(...DURABILITIES),
        BLOOMFILTER: this.pick('NONE', 'ROWCOL'),
      });
    const attributes = this.some({
      DURABILITY: this.pick(...DURABILITIES),
      CHANGE_BEFORE: true,
      CONFIGURATION: { 'hbase.server.keyvalue.maxsize': '45' },
    });
    return { f: family(), g: family(), ...attributes };
  }

  /** Returns the object form or the list form of some columns. */
  cells(member, make) {
    const entries = this.list(3, () => [this.column(), make()]);
    if (this.int(2) === 0) return Object.fromEntries(entries);
    return entries.map(([column, value]) => {
      const [family, qualifier] = column.split(':');
      const own = this.some({ ts: this.ts(), ttl: LONG_TTL + 1 });
      return { family, qualifier, [member]: value, ...own };
    });
  }

  mutation() {
    const common = { ts: this.ts(), durability: this.pick(...DURABILITIES) };
    const ofPut = { ...common, ttl: LONG_TTL + 2 };
    const ofDelta = this.some({ ...ofPut, timeRange: this.timeRange(), returnResults: false });
    const options = Object.keys(ofDelta).length === 0 ? undefined : ofDelta;
    switch (this.int(4)) {
      case 0:
        return put(this.cells('value', this.value), this.some(ofPut));
      case 1:
        return increment(
          this.cells('amount', () => this.pick(1, -7, 2n ** 62n)),
          options,
        );
      case 2:
        return append(this.cells('value', this.value), options);
      default: {
        const lists = { columns: this.list(2, this.column), versions: this.list(3, this.column) };
        return remove(this.some({ ...common, ...lists, families: [this.pick('f', 'g')] }));
      }
    }
  }

  /** Old cells have timestamps of their own: those of the clock would differ from row to row. */
  before() {
    return this.list(4, () => {
      const column = this.pick('f:q', 'f:q', 'f:r', 'g:q');
      if (this.int(6) === 0) return remove({ columns: [column], ts: this.pick(10, 20) });
      return put(
        { [column]: this.value() },
        { ts: this.ts(), ...this.some({ ttl: LONG_TTL + 3 }) },
      );
    });
  }

  step() {
    const mutations = this.list(this.pick(1, 1, 3), () => this.mutation());
    if (this.int(4) > 0) return { mutations };
    const more = this.some({ timeRange: this.timeRange(), value: null });
    const operator = this.pick(...OPERATORS);
    return {
      mutations,
      condition: { column: this.column(), operator, value: asBytes(this.value()), ...more },
    };
  }
}

/** The Node API would order a bigint as a number, which HBase's clients cannot ask for. */
const asBytes = (value) => (typeof value === 'bigint' ? toValueBytes(value) : value);

test.each(seeds(12))('seed %i', async (seed) => {
  await using context = await startContext();
  const random = new Generator(seed);
  const name = await createTable(context, random.table());
  let commits = 0;
  for (let i = 0; i < STEPS; i++) {
    const run = { before: random.before(), step: random.step(), isFlushed: random.int(5) === 0 };
    const outcomes = await runEverywhere(context, PATHS, name, run);
    const wanted = outcomes.get(PATHS[0]);
    if (wanted.durability !== 'none') commits++;
    const text = JSON.stringify(run, (_, value) =>
      typeof value === 'bigint' ? `${value}n` : value,
    );
    for (const [path, outcome] of outcomes) {
      expect(outcome, `${path.name}: ${text}`).toEqual(expectedOf(path, wanted, outcome));
    }
  }
  expect(commits).toBeGreaterThan(0);
});
