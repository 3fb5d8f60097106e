/**
 * Random conditions over random tables. A read whose condition is tested on rows must return what
 * HBase's filters return when they see each cell, as those that a function makes always do.
 */
import { deepStrictEqual } from 'node:assert';
import { makeFilter } from '../../../../src/base/filter/build.ts';
import * as filters from '../../../../src/base/filter/builders.ts';
import { typedTable } from '../../../../src/records/typed_table.ts';
import { seeded } from '../../../../src/io/index.ts';
import { codecs } from '../../../../src/base/model/index.ts';
import { TestMachine } from '../../../../src/testing/test_machine.ts';

const { mustPassAll, mustPassOne } = filters;
const ROWS = 120;
const ROUND_MS = 30_000;
const FIELDS = ['f:a', 'f:ab', 'f:c'];
const COLUMNS = [...FIELDS, 'f:', 'e:a', 'g:b'];
const VALUES = ['', 'a', 'ab', 'b', 'é', 'c'.repeat(90)];
const OPERATORS = [
  'EQUAL',
  'EQUAL',
  'NOT_EQUAL',
  'LESS',
  'LESS_OR_EQUAL',
  'GREATER',
  'GREATER_OR_EQUAL',
];
const FAMILIES = [
  {},
  { TTL: 70 },
  { VERSIONS: 3 },
  { VERSIONS: 3, TTL: 70, MIN_VERSIONS: 1, KEEP_DELETED_CELLS: 'TRUE' },
  { FILE_LAYOUT: 'HBASE' },
  { FILE_LAYOUT: 'HBASE', VERSIONS: 2 },
  { VERSIONS: 2, NEW_VERSION_BEHAVIOR: true },
];

const onCells = (filter) => (context) => makeFilter(filter, context);
const bytesOf = (results) => results.map(({ packed }) => Buffer.from(packed).toString('latin1'));

class Choices {
  random;

  constructor(seed) {
    this.random = seeded(seed);
  }

  oneIn = (count) => this.random.int(count) === 0;
  pick = (all) => all[this.random.int(all.length)];
  some = (make) => Array.from({ length: 1 + this.random.int(3) }, make);
  row = () => `row${this.random.int(ROWS)}`;
  column = () => this.pick(this.oneIn(4) ? COLUMNS : FIELDS);
  values = (columns) => Object.fromEntries(columns.map((one) => [one, this.pick(VALUES)]));

  write(table) {
    const [row, kind] = [this.row(), this.random.int(12)];
    if (kind === 0) return table.delete(row);
    if (kind === 1) return table.delete(row, { columns: [this.column()] });
    if (kind === 2) return table.replace(row, this.values(this.some(this.column)));
    const wide = Array.from({ length: this.oneIn(40) ? 300 : 0 }, (_, i) => `f:b${i}`);
    const columns = [...this.some(this.column), ...(kind > 6 ? FIELDS : []), ...wide];
    return table.put(row, this.values(columns), this.oneIn(8) ? { ttl: 1.5 * ROUND_MS } : {});
  }

  term(column, depth = 0) {
    if (depth < 2 && this.oneIn(3)) {
      const members = this.some(() =>
        this.term(this.oneIn(12) ? this.column() : column, depth + 1),
      );
      return this.pick([mustPassAll, mustPassOne, mustPassOne])(...members);
    }
    const options = { filterIfMissing: !this.oneIn(4), latestVersionOnly: !this.oneIn(15) };
    if (this.oneIn(6))
      return filters.singleColumnValueFilter(column, 'GREATER_OR_EQUAL', '', options);
    const value = this.pick(VALUES);
    const operand = this.oneIn(6) ? filters.binaryPrefixComparator(value) : value;
    return filters.singleColumnValueFilter(column, this.pick(OPERATORS), operand, options);
  }

  filter() {
    const term = () => this.term(this.column());
    const keyOnly = this.oneIn(5) ? [filters.keyOnlyFilter()] : [];
    return this.oneIn(2) ? term() : mustPassAll(...this.some(term), ...keyOnly);
  }

  scan(nowMs) {
    const [start, stop] = [this.row(), this.row()].sort();
    const edge = nowMs - this.pick([0.5, 1.5]) * ROUND_MS;
    return {
      filter: this.filter(),
      ...this.pick([{}, {}, { start, stop }, { reversed: true }]),
      ...this.pick([{}, {}, { columns: ['f'] }, { columns: this.some(this.column) }]),
      ...(this.oneIn(4) && { limit: 1 + this.random.int(20) }),
      ...(this.oneIn(6) && { timeRange: this.pick([{ min: edge }, { max: edge }]) }),
      ...(this.oneIn(4) &&
        this.pick([
          { versions: 2 },
          { storeLimit: 1 },
          { storeOffset: 1 },
          { maxResultSizeBytes: 200 },
          { loadColumnFamiliesOnDemand: false },
        ])),
    };
  }
}

async function checkScan(read, options) {
  const found = bytesOf(await read(options));
  deepStrictEqual(found, bytesOf(await read({ ...options, filter: onCells(options.filter) })));
  return found.length;
}

async function checkSelection(table, names) {
  const typed = typedTable(table, Object.fromEntries(FIELDS.map((name) => [name, codecs.text])));
  const records = await typed.scan({ columns: names }).toArray();
  const rows = await table.scan({ columns: names }).toArray();
  deepStrictEqual(
    records.map(({ values }) => ({ ...values })),
    rows.map((row) => ({ ...row.toObject() })),
  );
}

async function checkWrite(table, any) {
  const row = any.row();
  const filter = mustPassAll(
    filters.familyFilter('EQUAL', any.pick(['f', 'f', 'g'])),
    any.filter(),
  );
  const passes = (await table.get(row, { filter: onCells(filter) })) !== null;
  const put = { put: row, values: any.values([any.column()]) };
  deepStrictEqual((await table.checkAndMutate(row, { filter }, put)).processed, passes);
}

/** Returns the number of rows that passed. Throws AssertionError, or with CHECKED InvariantError. */
export async function runConditions(seed) {
  const any = new Choices(seed);
  const machine = new TestMachine({ now: 1_700_000_000_000 });
  const blockCacheBytes = any.pick([0, 20_000, 1 << 24, 1 << 24]);
  const db = await machine.open('/db', { autoCompact: false, blockCacheBytes });
  const settings = { BLOCKSIZE: 1024, ...FAMILIES[seed % FAMILIES.length] };
  await db.admin.createTable({
    name: 't',
    families: ['e', 'f', 'g'].map((name) => ({ name, ...settings })),
  });
  const table = db.table('t');
  const anyScan = () => any.scan(machine.clock.nowMs());
  const sources = [table];
  let passed = 0;
  for (let round = 0; round < 4; round++) {
    for (let i = round === 0 ? ROWS : 30; i > 0; i--) await any.write(table);
    await db.admin.flush('t');
    if (any.oneIn(3)) await db.admin.compact('t', { major: true });
    if (round === 2) await db.admin.split('t', 'row3');
    sources.push(table, (await db.snapshot()).table('t'));
    machine.clock.advance(ROUND_MS);
    for (let i = 0; i < 12; i++) {
      await any.write(table);
      await checkWrite(table, any);
      const [source, options] = [any.pick(sources), anyScan()];
      const rows = await checkScan((one) => source.scan(one).toArray(), options);
      deepStrictEqual(await source.count(options), rows);
      passed += rows;
    }
    await checkSelection(
      table,
      any.some(() => any.pick(FIELDS)),
    );
    await db.transact(async (tx) => {
      const own = tx.table('t');
      for (let i = 0; i < 6; i++) {
        await checkScan((one) => own.scan(one), anyScan());
        await any.write(own);
      }
    });
  }
  await db.close();
  return passed;
}
