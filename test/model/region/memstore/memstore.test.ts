import { describe, expect, test } from 'vitest';
import { END, LATEST, READY, wordsOf } from '../../../../src/base/cell/index.ts';
import type { CellSource, SourceState } from '../../../../src/base/cell/index.ts';
import { InvariantError } from '../../../../src/io/index.ts';
import { Memstore, imageCursor } from '../../../../src/storage/region/memstore/index.ts';
import type {
  MemstoreCursor,
  MemstoreImage,
} from '../../../../src/storage/region/memstore/index.ts';
import { hashRow } from '../../../../src/storage/region/memstore/row_table.ts';
import {
  ModelStore,
  compareCells,
  decode,
  encode,
  encodeEdit,
  high,
  low,
  seeded,
  seekKey,
  textOf,
} from '../../../support/memstore_model.ts';
import type { ModelCell, ModelKey } from '../../../support/memstore_model.ts';
import { sampled } from '../../../support/rounds.ts';

type Chance = (below: number) => number;

interface KeySpace {
  readonly name: string;
  readonly cells: number;
  readonly row: (chance: Chance) => Buffer;
  readonly qualifier: (chance: Chance) => Buffer;
  readonly timestamp: (chance: Chance) => bigint;
}

const someBytes = (chance: Chance, lengthMax: number, alphabet: readonly number[]): Buffer =>
  Buffer.from(
    Array.from({ length: chance(lengthMax + 1) }, () => alphabet[chance(alphabet.length)]!),
  );
const smallTimestamp = (chance: Chance): bigint => BigInt(chance(4));
const edgeTimestamp = (chance: Chance): bigint =>
  [0n, 1n, 0x7fffffffn, 0x80000000n, 0xffffffffn, 0x100000000n, LATEST - 1n, LATEST][chance(8)]!;
const nonEmpty = (row: Buffer): Buffer => (row.length === 0 ? Buffer.from([0]) : row);
const q = Buffer.from('q');

/** One of them, mostly the one before. */
function inTurns(texts: readonly string[]): (chance: Chance) => Buffer {
  let last = 0;
  return (chance) => {
    if (chance(12) === 0) last = chance(texts.length);
    return Buffer.from(texts[last]!);
  };
}

/** Later and later moments, whose upper bytes change now and then. */
function growing(): (chance: Chance) => bigint {
  let last = 0n;
  return (chance) => {
    last += chance(9) === 0 ? BigInt(chance(70_000)) << BigInt(chance(3) * 8) : BigInt(chance(3));
    return last;
  };
}

const SPACES: readonly KeySpace[] = [
  {
    name: 'short keys of 0x00, 0x01 and 0xff, prefixes of each other, empty qualifiers',
    cells: 3000,
    row: (chance) => nonEmpty(someBytes(chance, 4, [0, 1, 0xff])),
    qualifier: (chance) => someBytes(chance, 3, [0, 0xff]),
    timestamp: edgeTimestamp,
  },
  {
    name: 'rows behind a shared prefix',
    cells: 4000,
    row: (chance) => Buffer.from(`user${String(chance(100_000_000)).padStart(12, '0')}`),
    qualifier: () => q,
    timestamp: smallTimestamp,
  },
  {
    name: 'rows of ten columns that are overwritten',
    cells: 2000,
    row: inTurns(Array.from({ length: 40 }, (_, i) => `user${i}`)),
    qualifier: (chance) => Buffer.from(`field${chance(10)}`),
    timestamp: growing(),
  },
  {
    name: 'one wide row',
    cells: 3000,
    row: () => Buffer.from('row'),
    qualifier: (chance) => Buffer.from(`column-${chance(1500)}`),
    timestamp: smallTimestamp,
  },
  {
    name: 'one column of many versions',
    cells: 2500,
    row: () => Buffer.from('row'),
    qualifier: () => q,
    timestamp: (chance) => BigInt(chance(100_000)),
  },
  {
    name: 'columns that get newer and newer versions, one after the other and in turn',
    cells: 3000,
    row: inTurns(['counter', 'counter-of-a-longer-name', 'm', 'z']),
    qualifier: inTurns(['', 'q', 'qq']),
    timestamp: growing(),
  },
  {
    name: 'rows up to the greatest length',
    cells: 700,
    row: (chance) =>
      Buffer.concat([
        Buffer.alloc([3, 70, 200, 32765][chance(4)]!, chance(2)),
        Buffer.of(chance(3), chance(3)),
      ]),
    qualifier: (chance) => Buffer.alloc(chance(2) * 80, 7),
    timestamp: smallTimestamp,
  },
];

function randomCell(space: KeySpace, chance: Chance): ModelCell {
  const valueLength = chance(100) === 0 ? 30_000 : chance(20);
  return {
    row: space.row(chance),
    qualifier: space.qualifier(chance),
    timestamp: space.timestamp(chance),
    type: [4, 4, 4, 8, 10, 12, 14][chance(7)]!,
    write: (BigInt(chance(3)) << 40n) | BigInt(chance(5) * 0x3fffffff),
    value: Buffer.alloc(valueLength, chance(256)),
    tags: chance(5) === 0 ? Buffer.from([0, 2, 9, chance(256)]) : Buffer.alloc(0),
  };
}

/** Returns one cell, or several of one row edit, whose qualifiers may be in any order. */
function randomEdit(space: KeySpace, chance: Chance): ModelCell[] {
  const cells = [randomCell(space, chance)];
  for (let left = cells[0]!.tags.length > 0 || chance(3) > 0 ? 0 : chance(8); left > 0; left--) {
    const { qualifier, value } = randomCell(space, chance);
    if (!cells.some((cell) => cell.qualifier.equals(qualifier)))
      cells.push({ ...cells[0]!, qualifier, value });
  }
  return chance(2) === 0 ? cells : cells.sort(compareCells);
}

function randomKey(space: KeySpace, chance: Chance): ModelKey {
  const whole = space.row(chance);
  const row = chance(3) === 0 ? whole.subarray(0, chance(whole.length + 1)) : whole;
  const qualifier = chance(4) === 0 ? null : space.qualifier(chance);
  return {
    row,
    qualifier,
    timestamp: space.timestamp(chance),
    type: [0, 4, 8, 14, 255][chance(5)]!,
  };
}

function put(
  store: Memstore,
  edit: ModelCell | ModelCell[],
  how: 'insert' | 'append' = 'insert',
): void {
  const cells = [edit].flat();
  const { write } = cells[0]!;
  const bytes = encodeEdit(cells);
  const padded = Buffer.concat([Buffer.from('before'), bytes, Buffer.from('after')]);
  const words = how === 'append' ? wordsOf(padded) : undefined;
  store[how](padded, 6, bytes.length, high(write), low(write), words, cells.length);
}

function all(source: CellSource): ModelCell[] {
  const cells: ModelCell[] = [];
  let state = source.seekToFirst();
  for (; state === READY; state = source.next()) cells.push(decode(source.cell));
  return cells;
}

const textsOf = (cells: readonly ModelCell[]): string[] => cells.map(textOf);

function expectAt(source: CellSource, state: SourceState, want: ModelCell | undefined): void {
  expect(state).toBe(want === undefined ? END : READY);
  if (want !== undefined) expect(textOf(decode(source.cell))).toBe(textOf(want));
}

/** A live cursor knows exactly where rows end; that of an image does not tell. */
function expectEnd(source: CellSource, here: ModelCell | undefined, next?: ModelCell): void {
  if (here === undefined || source.endsRow === undefined) return;
  const endsRow = next === undefined || !next.row.equals(here.row);
  expect(source.endsRow()).toBe(endsRow);
}

/** Seeks of every kind, forwards and backwards, against the model. */
function checkMoves(source: CellSource, model: ModelStore, space: KeySpace, chance: Chance): void {
  for (let i = 0; i < 150; i++) {
    const key = randomKey(space, chance);
    let at = model.seek(key);
    expectAt(source, source.seek(seekKey(key)), model.cells[at]);
    for (let step = chance(4); step > 0 && at < model.cells.length; step--) {
      at++;
      expectAt(source, source.next(), model.cells[at]);
      expectEnd(source, model.cells[at], model.cells[at + 1]);
    }
    const here = model.cells[at];
    if (here !== undefined) expectAt(source, READY, model.cells[at]);
    const near = model.cells[at + chance(30)] ?? randomKey(space, chance);
    const further = chance(2) === 0 ? near : randomKey(space, chance);
    const wanted = Math.max(at, model.seek(further));
    expectAt(source, source.reseek(seekKey(further)), model.cells[wanted]);
    const { row } = key;
    const before = source.seekBeforeRow(Buffer.concat([q, row]), 1, row.length);
    expectAt(source, before, model.cells[model.seekBeforeRow(row)]);
  }
  const lastRow = model.cells.at(-1)?.row;
  const first = model.cells.find((cell) => lastRow !== undefined && cell.row.equals(lastRow));
  expectAt(source, source.seekToLastRow(), first);
}

/** Reads single rows by their hash, with every kind of move, against the model. */
function checkRows(
  cursor: MemstoreCursor,
  model: ModelStore,
  space: KeySpace,
  chance: Chance,
): void {
  for (let i = 0; i < 30; i++) {
    const row = chance(3) === 0 ? space.row(chance) : model.cells[chance(model.cells.length)]!.row;
    const cells = model.cells.filter((cell) => cell.row.equals(row));
    const padded = Buffer.concat([q, row]);
    expectAt(cursor, cursor.seekRow(padded, 1, row.length, hashRow(row, 0, row.length)), cells[0]);
    if (cells.length === 0) continue;
    expect(cursor.rowIsPlain).toBe(cells.every(({ type, tags }) => type === 4 && !tags.length));
    for (let at = 0, moves = 0; at < cells.length && moves < 12; moves++) {
      const { qualifier } = cells[at]!;
      const move = chance(4);
      let state: SourceState;
      if (move === 0) {
        const key = { ...randomKey(space, chance), row };
        at = Math.max(at, model.seek(key) - model.cells.indexOf(cells[0]!));
        state = cursor.reseek(seekKey(key));
      } else if (move === 1) {
        at++;
        state = cursor.next();
      } else {
        while (cells[at]?.qualifier.equals(qualifier)) at++;
        const pastColumn = seekKey({ row, qualifier, timestamp: 0n, type: 0 });
        state = move === 2 ? cursor.nextColumn() : cursor.reseek(pastColumn);
      }
      expectAt(cursor, state, cells[at]);
    }
  }
}

describe.each(sampled(SPACES))('$name', (space) => {
  test.each([
    { seed: 1, nodeCapacity: 512, walkMax: 64, how: 'insert' },
    { seed: 2, nodeCapacity: 16, walkMax: 10_000, how: 'append' },
    { seed: 5, nodeCapacity: 4, walkMax: 3, how: 'insert' },
  ] as const)(
    'answers as the model, live and as an image ($how, nodes of $nodeCapacity)',
    (given) => {
      const chance = seeded(given.seed);
      const store = new Memstore(given);
      const model = new ModelStore();
      let editBytes = 0;
      for (let i = 0; i < space.cells; i++) {
        const cells = randomEdit(space, chance);
        put(store, cells, given.how);
        editBytes += encodeEdit(cells).length;
        for (const cell of cells) model.insert(cell);
        if (i % 300 === 299) store.indexBacklog(chance(400));
        if (i % 1000 === 7) store.check();
      }
      checkRows(store.cursor(), model, space, chance);
      expect(textsOf(all(store.cursor()))).toEqual(textsOf(model.cells));
      store.check();
      expect(store.cellCount).toBe(model.cells.length);
      checkMoves(store.cursor(), model, space, chance);
      expectStats(store, model);
      expect(store.heapBytes).toBeGreaterThan(editBytes);

      store.freeze();
      const image: MemstoreImage = structuredClone(store.sharedImage());
      expect(textsOf(all(imageCursor(image)))).toEqual(textsOf(model.cells));
      checkMoves(imageCursor(image), model, space, chance);
      expect(image.stats).toEqual(store.stats);
    },
  );

  test.each([
    { seed: 3, nodeCapacity: 512, walkMax: 64 },
    { seed: 4, nodeCapacity: 8, walkMax: 5 },
  ])('cursors go on while cells are inserted ($seed, nodes of $nodeCapacity)', (given) => {
    const chance = seeded(given.seed);
    const store = new Memstore(given);
    const model = new ModelStore();
    const insertSome = (count: number): void => {
      for (let i = 0; i < count; i++) {
        const cells = randomEdit(space, chance);
        put(store, cells);
        for (const cell of cells) model.insert(cell);
      }
    };
    insertSome(50);
    const readers = Array.from({ length: 4 }, () => openReader(store, model));
    while (model.cells.length < Math.min(space.cells, 1500) && readers.some((r) => !r.done)) {
      insertSome(chance(12));
      for (const reader of readers) stepReader(reader, model, chance, space);
      if (chance(50) === 0) readers[chance(4)] = openReader(store, model);
    }
    store.check();
  });
});

interface Reader {
  readonly source: CellSource;
  /** Cells there when it last moved, from which none may be missed. */
  known: ModelCell[];
  current: ModelCell;
  done: boolean;
}

function openReader(store: Memstore, model: ModelStore): Reader {
  const source = store.cursor();
  expect(source.seekToFirst()).toBe(READY);
  return { source, known: [...model.cells], current: decode(source.cell), done: false };
}

function stepReader(reader: Reader, model: ModelStore, chance: Chance, space: KeySpace): void {
  if (reader.done) return;
  const { source, current } = reader;
  const key = chance(3) === 0 ? randomKey(space, chance) : null;
  const state = key === null ? source.next() : source.reseek(seekKey(key));
  const least = key === null ? 0 : model.seek(key);
  // Cells are never removed, so a move may be judged by the model as it now is.
  const here = model.cells.findIndex((cell) => compareCells(cell, current) === 0);
  const want = model.cells[key === null ? here + 1 : Math.max(here, least)];
  expectAt(source, state, want);
  expectEnd(source, want, want && model.cells[model.cells.indexOf(want) + 1]);
  if (want === undefined) reader.done = true;
  else reader.current = want;
}

function expectStats(store: Memstore, model: ModelStore): void {
  const { stats } = store;
  const pair = (upper: number, lower: number): bigint => (BigInt(upper) << 32n) | BigInt(lower);
  const least = (values: bigint[]): bigint => values.reduce((a, b) => (b < a ? b : a));
  const greatest = (values: bigint[]): bigint => values.reduce((a, b) => (b > a ? b : a));
  const writes = model.cells.map((cell) => cell.write);
  const timestamps = model.cells.map((cell) => cell.timestamp);
  expect(stats.cellBytes).toBe(model.cells.reduce((sum, cell) => sum + encode(cell).length, 0));
  expect(stats.deleteCount).toBe(model.cells.filter((cell) => cell.type !== 4).length);
  expect(pair(stats.minWriteHigh, stats.minWriteLow)).toBe(least(writes));
  expect(pair(stats.maxWriteHigh, stats.maxWriteLow)).toBe(greatest(writes));
  expect(pair(stats.minTimestampHigh, stats.minTimestampLow)).toBe(least(timestamps));
  expect(pair(stats.maxTimestampHigh, stats.maxTimestampLow)).toBe(greatest(timestamps));
}

const rowTextOf = ({ cell }: CellSource): string =>
  Buffer.from(cell.block.subarray(cell.rowAt, cell.rowAt + cell.rowLength)).toString();

const plainCell = (row: string, write: bigint, value = 'v'): ModelCell => ({
  row: Buffer.from(row),
  qualifier: q,
  timestamp: 5n,
  type: 4,
  write,
  value: Buffer.from(value),
  tags: Buffer.alloc(0),
});

describe('a backlog', () => {
  const ROWS = ['m', 'z', 'a'];
  const appended = (): { store: Memstore; cursor: MemstoreCursor } => {
    const store = new Memstore();
    const cursor = store.cursor();
    for (const row of ROWS) put(store, plainCell(row, 1n), 'append');
    expect(store.backlogRows).toBe(ROWS.length);
    return { store, cursor };
  };

  test.each<[string, (cursor: CellSource) => SourceState, string]>([
    ['seek', (cursor) => cursor.seek(seekKey(plainCell('b', 1n))), 'm'],
    ['a first reseek', (cursor) => cursor.reseek(seekKey(plainCell('n', 1n))), 'z'],
    ['seekToFirst', (cursor) => cursor.seekToFirst(), 'a'],
    ['seekBeforeRow', (cursor) => cursor.seekBeforeRow(q, 0, 1), 'm'],
    ['seekToLastRow', (cursor) => cursor.seekToLastRow(), 'z'],
  ])('is found by %s of a cursor that was opened before', (_name, move, row) => {
    const { cursor } = appended();
    expect(cursor.isEmpty).toBe(false);
    expect(move(cursor)).toBe(READY);
    expect(rowTextOf(cursor)).toBe(row);
  });

  test('is in the image, and working it off changes no count of memory', () => {
    const { store } = appended();
    for (let i = 0; i < 2000; i++) put(store, plainCell(`n${i}`, 1n), 'append');
    const { heapBytes } = store;
    store.freeze();
    expect(store.heapBytes).toBe(heapBytes);
    expect(all(imageCursor(store.sharedImage()))).toHaveLength(2003);
  });

  test('a cursor that stands meanwhile goes on from its cell', () => {
    const { store, cursor } = appended();
    cursor.seek(seekKey(plainCell('b', 1n)));
    for (let i = 0; i < 2000; i++) put(store, plainCell(`b${i}`, 2n), 'append');
    store.indexBacklog(1000);
    expect(cursor.next()).toBe(READY);
    expect(rowTextOf(cursor)).toBe('z');
  });

  test.each(['append', 'insert'] as const)('of equal keys the last stays, by %s too', (last) => {
    const store = new Memstore();
    const rowOf = (i: number): string => `r${(i * 7) % 200}`;
    for (let i = 0; i < 600; i++) {
      put(
        store,
        plainCell(rowOf(i), 1n, `round ${Math.floor(i / 200)}`),
        i < 400 ? 'append' : last,
      );
      if (i === 300) store.indexBacklog(150);
    }
    const values = all(store.cursor()).map(({ value }) => value.toString());
    expect(values).toEqual(Array.from({ length: 200 }, () => 'round 2'));
    expect(store.cellCount).toBe(200);
  });
});

describe('a row of one edit', () => {
  const editOf = (row: string, qualifiers: string, write: bigint): ModelCell[] =>
    [...qualifiers].map((name) => ({ ...plainCell(row, write), qualifier: Buffer.from(name) }));

  test('takes no memory for links, also after reads', () => {
    const store = new Memstore({ walkMax: 2 });
    const edits = Array.from({ length: 5000 }, (_, i) => editOf(`r${i}`, 'abcdefghijklmnop', 1n));
    for (const edit of edits) put(store, edit);
    const { heapBytes } = store;
    expect(heapBytes / edits.length).toBeLessThan(15 * 16);
    const cursor = store.cursor();
    for (const edit of edits) expectAt(cursor, cursor.seek(seekKey(edit[9]!)), edit[9]);
    expect(store.heapBytes).toBe(heapBytes);
  });

  const CASES = [64, 2].flatMap((walkMax) =>
    [0, 1, 3].flatMap((at) => ['a', 'bdfh', 'cegi'].map((second) => ({ walkMax, at, second }))),
  );

  test.each(CASES)('keeps its cursors through a second edit: %o', ({ walkMax, at, second }) => {
    const store = new Memstore({ walkMax });
    const [first, later] = [editOf('r', 'bdfh', 1n), editOf('r', second, 2n)];
    put(store, first);
    const cursors = [store.cursor(), store.cursor(), store.cursor()] as const;
    for (const cursor of cursors) cursor.seek(seekKey(first[at]!));
    put(store, later);
    const cells = [...first, ...later].sort(compareCells);
    const [here, ...rest] = cells.slice(cells.indexOf(first[at]!));
    expectEnd(cursors[0], here, rest[0]);
    expectAt(cursors[0], READY, here);
    for (const cell of [...rest, undefined]) expectAt(cursors[0], cursors[0].next(), cell);
    expectAt(cursors[1], cursors[1].reseek(seekKey(here!)), here);
    expectAt(cursors[2], cursors[2].nextColumn(), rest[0]);
  });
});

describe('whole stores', () => {
  test('an empty store has no cell, and costs little', () => {
    const store = new Memstore();
    const cursor = store.cursor();
    expect(cursor.seekToFirst()).toBe(END);
    expect(cursor.seek(seekKey(plainCell('r', 1n)))).toBe(END);
    expect(cursor.seekToLastRow()).toBe(END);
    expect(cursor.seekBeforeRow(q, 0, 1)).toBe(END);
    expect(store.cellCount).toBe(0);
    expect(store.heapBytes).toBeLessThan(1024);
    store.freeze();
    expect(all(imageCursor(store.sharedImage()))).toEqual([]);
  });

  test.each([
    { name: 'ascending', place: (i: number) => i },
    { name: 'descending', place: (i: number) => 39_999 - i },
    { name: 'two ascending streams', place: (i: number) => (i % 2) * 20_000 + (i >> 1) },
    { name: 'strewn', place: (i: number) => (i * 24_007) % 40_000 },
  ])('40,000 rows, $name', ({ place }) => {
    const store = new Memstore({ nodeCapacity: 32 });
    const rowOf = (i: number): string => `user${String(i).padStart(12, '0')}`;
    for (let i = 0; i < 40_000; i++) put(store, plainCell(rowOf(place(i)), BigInt(i)));
    store.check();
    const cursor = store.cursor();
    let state = cursor.seekToFirst();
    for (let i = 0; i < 40_000; i++) {
      if (state !== READY || rowTextOf(cursor) !== rowOf(i)) throw new Error(`row ${i} is wrong`);
      state = cursor.next();
    }
    expect(state).toBe(END);
  });

  test('rows whose hashes collide are all found', () => {
    const hashOf = (row: Buffer): number => hashRow(row, 0, row.length);
    const rows: Buffer[] = [];
    for (let i = 0; rows.length < 301; i++) {
      const row = Buffer.from(`r${i}`);
      if ((hashOf(row) & 0xff) === 0) rows.push(row);
    }
    const absent = rows.pop()!;
    const store = new Memstore();
    for (const write of [1n, 2n])
      for (const row of rows) put(store, plainCell(row.toString(), write));
    const cursor = store.cursor();
    for (const row of rows) {
      expectAt(
        cursor,
        cursor.seekRow(row, 0, row.length, hashOf(row)),
        plainCell(row.toString(), 2n),
      );
      expectAt(cursor, cursor.next(), plainCell(row.toString(), 1n));
      expect(cursor.next()).toBe(END);
    }
    expect(cursor.seekRow(absent, 0, absent.length, hashOf(absent))).toBe(END);
  });

  test('an image stays whole when a reader widens a row of the frozen memstore', () => {
    const store = new Memstore({ walkMax: 2 });
    const cells = [...'abcdef'].map((c) => ({ ...plainCell('r', 1n), qualifier: Buffer.from(c) }));
    for (const cell of cells) put(store, cell);
    store.freeze();
    const image = store.sharedImage();
    const cursor = store.cursor();
    expectAt(cursor, cursor.seek(seekKey(cells[5]!)), cells[5]);
    expect(textsOf(all(imageCursor(image)))).toEqual(textsOf(cells));
  });

  test('the same write replayed replaces, another write is kept beside', () => {
    const store = new Memstore();
    put(store, plainCell('r', 7n, 'first'));
    const cursor = store.cursor();
    expect(cursor.seekToFirst()).toBe(READY);
    put(store, plainCell('r', 7n, 'again'));
    put(store, plainCell('r', 9n, 'later'));
    expect(cursor.next()).toBe(END);
    expect(all(cursor).map((cell) => cell.value.toString())).toEqual(['later', 'again']);
    expect(store.cellCount).toBe(2);
    expect(store.cellBytes).toBe(2 * encode(plainCell('r', 7n, 'again')).length);
  });

  test('values larger than a slab, between small ones', () => {
    const store = new Memstore();
    const cells = Array.from({ length: 40 }, (_, i) => ({
      ...plainCell(`row${String(i).padStart(2, '0')}`, BigInt(i)),
      value: Buffer.alloc([10, 600_000, 100, 2_500_000, 150_000][i % 5]!, i),
    }));
    for (const cell of cells) put(store, cell);
    const read = all(store.cursor());
    expect(read.length).toBe(cells.length);
    for (const [i, cell] of read.entries()) expect(cell.value.equals(cells[i]!.value)).toBe(true);
    store.freeze();
    expect(all(imageCursor(structuredClone(store.sharedImage()))).length).toBe(cells.length);
  });

  test('a frozen store takes no cell, and a live one gives no image', () => {
    const store = new Memstore();
    put(store, plainCell('r', 1n));
    expect(() => store.sharedImage()).toThrow(InvariantError);
    store.freeze();
    expect(() => put(store, plainCell('s', 1n))).toThrow(InvariantError);
    expect(store.sharedImage()).toBe(store.sharedImage());
  });

  test('malformed cells and write numbers are refused before anything changes', () => {
    const store = new Memstore();
    const bytes = encode(plainCell('r', 1n));
    expect(() => store.insert(bytes, 0, bytes.length - 1, 0, 1)).toThrow(InvariantError);
    expect(() => store.insert(bytes, 1, bytes.length, 0, 1)).toThrow(InvariantError);
    expect(() => store.insert(bytes, 0, bytes.length, 0x80000000, 1)).toThrow(InvariantError);
    expect(store.cellCount).toBe(0);
  });

  test('a cursor that stands on no cell has no next', () => {
    const store = new Memstore();
    put(store, plainCell('r', 1n));
    const cursor = store.cursor();
    expect(() => cursor.next()).toThrow(InvariantError);
    cursor.close();
    cursor.close();
    expect(cursor.reseek(seekKey(plainCell('r', 1n)))).toBe(END);
  });
});
